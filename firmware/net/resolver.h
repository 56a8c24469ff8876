/*
 * Looks up members' host names on a thread of its own, which exists only while a name is unresolved. A name that is not found is
 * tried again until it is, so a board may start before its network does.
 */
#ifndef MR_RESOLVER_H
#define MR_RESOLVER_H

#include <stdint.h>

#include "metalraft/sizes.h"

/* Bytes of a host name, with the closing 0. */
#define MR_RESOLVER_HOST METALRAFT_BOARD_ADDRESS

/* Address and port are in network byte order. */
typedef struct mr_lookup {
  uint32_t member;
  uint32_t ip;
  uint16_t port;
  uint16_t is_found;
  char host[MR_RESOLVER_HOST];
} mr_lookup;

/* Looks a name up on the caller's thread. Returns whether it was found. */
int mr_resolve(const char *host, uint32_t *ip);

/* Starts a look-up. Returns 0 if there is no room or no thread for it. */
int mr_resolver_add(const mr_lookup *lookup);
void mr_resolver_cancel(uint32_t member);
void mr_resolver_cancel_all(void);

/* Takes a look-up that has succeeded, or has failed for the first time. Returns 0 if there is none. */
int mr_resolver_take(mr_lookup *lookup);

#endif
