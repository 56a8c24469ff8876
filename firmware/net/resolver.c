#include "resolver.h"

#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* The other members, and the one that `join` names. */
#define MAX_LOOKUPS (METALRAFT_BOARD_NODES + 1u)
#define RETRY_SECONDS 2u
/* A system whose least stack is larger refuses this, and gives its default. */
#define STACK_BYTES 4096u

enum { FREE, NEW, FAILED, REPORTED, FOUND };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int is_running;
static uint8_t states[MAX_LOOKUPS];
static mr_lookup lookups[MAX_LOOKUPS];

int mr_resolve(const char *host, uint32_t *ip) {
  const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
  struct addrinfo *found = NULL;
  struct sockaddr_in address;
  if (getaddrinfo(host, NULL, &hints, &found) != 0) return 0;
  memcpy(&address, found->ai_addr, sizeof address);
  freeaddrinfo(found);
  *ip = address.sin_addr.s_addr;
  return 1;
}

static int is_unresolved(unsigned slot) { return states[slot] != FREE && states[slot] != FOUND; }

/* Called with the lock, which it releases meanwhile: the slot may then be given to another name. */
static void resolve_slot(unsigned slot) {
  mr_lookup copy = lookups[slot];
  pthread_mutex_unlock(&lock);
  const int is_found = mr_resolve(copy.host, &copy.ip);
  pthread_mutex_lock(&lock);
  if (!is_unresolved(slot) || strcmp(lookups[slot].host, copy.host) != 0) return;
  lookups[slot].ip = copy.ip;
  lookups[slot].is_found = (uint16_t)is_found;
  if (is_found || states[slot] == NEW) states[slot] = is_found ? FOUND : FAILED;
}

static void *run(void *unused) {
  pthread_mutex_lock(&lock);
  while (is_running) {
    for (unsigned slot = 0; slot < MAX_LOOKUPS; slot++) {
      if (is_unresolved(slot)) resolve_slot(slot);
    }
    is_running = 0;
    for (unsigned slot = 0; slot < MAX_LOOKUPS; slot++) is_running |= is_unresolved(slot);
    if (!is_running) break;
    pthread_mutex_unlock(&lock);
    sleep(RETRY_SECONDS);
    pthread_mutex_lock(&lock);
  }
  pthread_mutex_unlock(&lock);
  return unused;
}

static int start_thread(void) {
  pthread_t thread;
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
  const int is_started = pthread_create(&thread, &attributes, run, NULL) == 0;
  pthread_attr_destroy(&attributes);
  return is_started;
}

int mr_resolver_add(const mr_lookup *lookup) {
  unsigned slot = 0;
  pthread_mutex_lock(&lock);
  while (slot < MAX_LOOKUPS && states[slot] != FREE) slot++;
  if (slot < MAX_LOOKUPS && !is_running) is_running = start_thread();
  const int is_added = slot < MAX_LOOKUPS && is_running;
  if (is_added) {
    lookups[slot] = *lookup;
    states[slot] = NEW;
  }
  pthread_mutex_unlock(&lock);
  return is_added;
}

void mr_resolver_cancel(uint32_t member) {
  pthread_mutex_lock(&lock);
  for (unsigned slot = 0; slot < MAX_LOOKUPS; slot++) {
    if (lookups[slot].member == member) states[slot] = FREE;
  }
  pthread_mutex_unlock(&lock);
}

void mr_resolver_cancel_all(void) {
  pthread_mutex_lock(&lock);
  memset(states, FREE, sizeof states);
  pthread_mutex_unlock(&lock);
}

int mr_resolver_take(mr_lookup *lookup) {
  unsigned slot = 0;
  pthread_mutex_lock(&lock);
  while (slot < MAX_LOOKUPS && states[slot] != FOUND && states[slot] != FAILED) slot++;
  if (slot < MAX_LOOKUPS) {
    *lookup = lookups[slot];
    states[slot] = states[slot] == FOUND ? FREE : REPORTED;
  }
  pthread_mutex_unlock(&lock);
  return slot < MAX_LOOKUPS;
}
