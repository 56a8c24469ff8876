/* A port around the loop of docs/guide/porting.md, which boards.test.ts writes to snippet.c. It takes the flags of metalraft-node, and KEY from the compiler. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "flags.h"
#include "flash_file.h"
#include "metalraft/module.h"
#include "node.h"
#include "udp.h"

static uint64_t pool[1 << 18];
static metalraft_core core;
static mr_node node;
static mr_aead aead;
static mr_udp udp;
static posix_flash flash;

static uint64_t now(void *context) {
  struct timespec time;
  (void)context;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000;
}

static uint32_t random_bits(void *context) {
  (void)context;
  return (uint32_t)mrand48();
}

static void log_line(void *context, const char *line) {
  (void)context;
  fprintf(stderr, "%s\n", line);
}

static void wait_for_datagram(int32_t ms) { poll(&(struct pollfd){udp.socket, POLLIN, 0}, 1, ms); }

static void run(uint64_t cluster, uint32_t id, const char *key) {
  const mr_platform platform = {MR_UDP_PLATFORM(&udp), .now = now, .random = random_bits, .log = log_line, .flash = &flash.device};
  const metalraft_core_options core_options = {
      .module = metalraft_module,
      .module_bytes = metalraft_module_bytes,
      .sha256 = metalraft_module_sha256,
      .pool = (uint8_t *)pool,
      .pool_bytes = sizeof pool,
      .arena_bytes = 65536,
      .stack_bytes = 65536,
  };
  uint8_t seed[MR_AEAD_KEY];
  for (size_t i = 0; i < sizeof seed; i++) seed[i] = (uint8_t)random_bits(NULL);
#include "snippet.c"
}

int main(int count, char **arguments) {
  mr_flags flags;
  srand48(getpid());
  if (mr_flags_parse(&flags, count, arguments) != 0) return 2;
  if (posix_flash_open(&flash, flags.flash) != NULL || mr_udp_open(&udp, flags.listen, log_line) != NULL) return 2;
  /* The line that the test waits for. */
  puts("{}");
  fflush(stdout);
  run(flags.plan.cluster, flags.plan.id, KEY);
  log_line(NULL, node.problem);
  return 1;
}
