/* A node's datagrams over a UDP socket (IPv4). */
#ifndef POSIX_DATAGRAMS_H
#define POSIX_DATAGRAMS_H

#include <netinet/in.h>
#include <stdint.h>
/* lwIP declares struct sockaddr_in here, and not where POSIX does. */
#include <sys/socket.h>

#include "peers.h"

/* "host:port", the host a name of at most 253 characters. */
#define POSIX_ADDRESS 280u

typedef struct posix_datagrams {
  int socket;
  uint16_t port;
  mr_peers peers;
  /* Where the datagram taken last came from. */
  struct sockaddr_in source;
} posix_datagrams;

/* Binds to "host:port"; port 0 lets the system choose. Answers NULL, or what is wrong. */
const char *posix_datagrams_open(posix_datagrams *datagrams, const char *address);

/* The functions of a platform. */
uint32_t posix_receive(posix_datagrams *datagrams, uint8_t *into, uint32_t capacity);
void posix_heard(posix_datagrams *datagrams, uint32_t member);
void posix_send(posix_datagrams *datagrams, uint32_t to, const uint8_t *datagram, uint32_t length);
void posix_reply(posix_datagrams *datagrams, const uint8_t *datagram, uint32_t length);
uint32_t posix_sender(const posix_datagrams *datagrams);
/* The address ends at a comma: what other hosts know besides follows it. Answers 0 if it cannot be used. */
int posix_locate(posix_datagrams *datagrams, uint32_t member, const uint8_t *address, uint32_t length);

#endif
