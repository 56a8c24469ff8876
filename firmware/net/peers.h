/*
 * The members' addresses, for ports that send datagrams over IPv4. An address comes from the configuration or, as a guess,
 * from a datagram that the member sent: a node that is being added has no configuration yet.
 */
#ifndef MR_PEERS_H
#define MR_PEERS_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define MR_PEERS 16u

/* Host and port are kept as the port's network functions take them. */
typedef struct mr_peer {
  uint32_t id;
  uint32_t host;
  uint16_t port;
  uint8_t is_guess;
  /* Another member was found at this address. */
  uint8_t is_displaced;
} mr_peer;

/* RAM: 4 + 16 * 12 bytes. */
typedef struct mr_peers {
  uint32_t count;
  mr_peer list[MR_PEERS];
} mr_peers;

/* Whether a text is an address as configurations have it: HOST:PORT, of a server HOST:PORT,http=HOST:PORT. */
int mr_peers_is_address(const char *text);

/* NULL if it is not known where the member is. */
const mr_peer *mr_peers_find(const mr_peers *peers, uint32_t id);

/* The member that is there; 0 if there is none. */
uint32_t mr_peers_at(const mr_peers *peers, uint32_t host, uint16_t port);

/* Takes an address from the configuration. Returns 0 if there is no room. */
int mr_peers_set(mr_peers *peers, uint32_t id, uint32_t host, uint16_t port);

/* Takes an address that a datagram came from, unless the configuration has told of one. */
void mr_peers_guess(mr_peers *peers, uint32_t id, uint32_t host, uint16_t port);

/* Takes an address at which a member was found. */
void mr_peers_move(mr_peers *peers, uint32_t id, uint32_t host, uint16_t port);

void mr_peers_forget(mr_peers *peers, uint32_t id);

#ifdef __cplusplus
}
#endif

#endif
