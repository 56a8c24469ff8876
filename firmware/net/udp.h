/*
 * A node's datagrams over a UDP socket (IPv4), for systems with sockets and POSIX threads. The functions are those of
 * node/platform.h, with an mr_udp for their context. Host names are looked up on another thread, so a slow name server does
 * not delay the node. A program has one socket.
 */
#ifndef MR_UDP_H
#define MR_UDP_H

#include <netinet/in.h>
#include <stdint.h>
/* lwIP declares struct sockaddr_in here, and not where POSIX does. */
#include <sys/socket.h>

#include "peers.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct mr_udp {
  int socket;
  /* The socket of mr_udp_hear_broadcasts; -1 if there is none. */
  int broadcasts;
  /* The address that `socket` is bound to: the host in network byte order. */
  uint32_t host;
  uint16_t port;
  mr_peers peers;
  /* The source of the last datagram. */
  struct sockaddr_in source;
  /* Reports a name that was not found. */
  void (*log)(void *context, const char *line);
} mr_udp;

/* Binds to "host:port"; with port 0 the system chooses one. Returns NULL, or the problem. */
const char *mr_udp_open(mr_udp *udp, const char *address, void (*log)(void *context, const char *line));
/* For a node with a key: a socket that is bound to one address gets no broadcasts, so this opens a second one, if the system allows. */
void mr_udp_hear_broadcasts(mr_udp *udp);
void mr_udp_close(mr_udp *udp);

uint32_t mr_udp_receive(void *udp, uint8_t *into, uint32_t capacity);
void mr_udp_note_sender(void *udp, uint32_t member);
void mr_udp_send(void *udp, uint32_t to, const uint8_t *datagram, uint32_t length);
void mr_udp_reply(void *udp, const uint8_t *datagram, uint32_t length);
uint32_t mr_udp_last_sender(void *udp);
int mr_udp_locate(void *udp, uint32_t member, const uint8_t *address, uint32_t length);
void mr_udp_move(void *udp, uint32_t member);
void mr_udp_broadcast(void *udp, uint32_t member, const uint8_t *datagram, uint32_t length);

/* The fields of an mr_platform that a socket supplies. */
#define MR_UDP_PLATFORM(udp)                                                                            \
  .context = (udp), .receive = mr_udp_receive, .note_sender = mr_udp_note_sender, .send = mr_udp_send, \
  .reply = mr_udp_reply, .last_sender = mr_udp_last_sender, .locate = mr_udp_locate,                   \
  .move = mr_udp_move, .broadcast = mr_udp_broadcast

#ifdef __cplusplus
}
#endif

#endif
