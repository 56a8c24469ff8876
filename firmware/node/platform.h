/* The services that a port supplies to a node: clock, randomness, datagrams, flash and a log. None may block or call the node. */
#ifndef MR_PLATFORM_H
#define MR_PLATFORM_H

#include <stdint.h>

#include "flash_device.h"

typedef struct mr_platform {
  /* The first argument of every function. */
  void *context;
  /* Milliseconds of a clock that never goes back, below 2^53. */
  uint64_t (*now)(void *context);
  /* 32 random bits, for the jitter of timers and for incarnations. */
  uint32_t (*random)(void *context);
  /* Takes one waiting datagram, and returns its length; 0 if none waits. One that is longer than `capacity` may be cut. */
  uint32_t (*receive)(void *context, uint8_t *into, uint32_t capacity);
  /* The last datagram says that it is from this member. Its source is the member's address until `locate` gives one: a node that
   * is being added has no configuration yet. */
  void (*note_sender)(void *context, uint32_t member);
  /* Sends a datagram to a member, or drops it. */
  void (*send)(void *context, uint32_t to, const uint8_t *datagram, uint32_t length);
  /* Sends a datagram to the source of the last one. */
  void (*reply)(void *context, const uint8_t *datagram, uint32_t length);
  /* The member whose address is the source of the last datagram; 0 if there is none. */
  uint32_t (*last_sender)(void *context);
  /* Sets a member's address: "host:port" up to a comma. Length 0 forgets the member. Member 0 is the node that `join` names.
   * Returns 0 if the address cannot be used. */
  int (*locate)(void *context, uint32_t member, const uint8_t *address, uint32_t length);
  /* Writes a line for people, which has no line end. */
  void (*log)(void *context, const char *line);
  const mr_flash_device *flash;

  /* The rest may be NULL. With the first two, members that have a key find each other at new addresses (routes.c), and a
   * new node finds its cluster (join.c). */

  /* Makes the source of the last datagram this member's address, and no other member's. */
  void (*move)(void *context, uint32_t member);
  /* Sends a datagram to this member's port on all hosts of the local network. */
  void (*broadcast)(void *context, uint32_t member, const uint8_t *datagram, uint32_t length);
  /* Milliseconds since 1970, for the time of typed machines; 0 while the date is not known. */
  uint64_t (*date)(void *context);
} mr_platform;

#endif
