/*
 * A node as a process: the core in its engine, flash in a file, datagrams over UDP, a console on standard input. All memory
 * is static. When the core traps, it is opened anew and the node goes on from its flash; any other failure ends the
 * process with a message.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "console.h"
#include "flags.h"
#include "flash_file.h"
#include "line.h"
#include "metalraft/module.h"
#include "metalraft/sizes.h"
#include "node.h"
#include "random.h"
#include "secrets.h"
#include "udp.h"

/* Traps in a row, without a tick in between that did something, after which it is given up. */
#define MAX_RESTARTS 3
/* The longest file that `metalraft machine build` makes: two machines, and the digest of the previous one. */
#define MAX_MACHINE_BYTES (2u * 65536u + METALRAFT_SHA256_BYTES)

static uint64_t pool[METALRAFT_POOL_BYTES / sizeof(uint64_t)];
static metalraft_core core;
static mr_node node;
static mr_console console;
static mr_flags options;
static mr_udp udp;
static posix_flash flash;
static posix_flash slots_flash;
static mr_slots slots;
static mr_aead aead;
static uint64_t random_state;
static mr_line line;
static const metalraft_machine *machine;

static uint64_t read_clock(clockid_t id) {
  struct timespec time;
  clock_gettime(id, &time);
  return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000;
}

static uint64_t now(void *context) {
  (void)context;
  return read_clock(CLOCK_MONOTONIC);
}

static uint64_t date(void *context) {
  (void)context;
  return read_clock(CLOCK_REALTIME);
}

static uint32_t random_bits(void *context) {
  (void)context;
  return mr_random(&random_state);
}

static void log_line(void *context, const char *text) {
  (void)context;
  fprintf(stderr, "metalraft-node %lu: %s\n", (unsigned long)options.plan.id, text);
}

static void print(void *context, const char *text) {
  (void)context;
  printf("%s\n", text);
  fflush(stdout);
}

static const mr_platform platform = {
    MR_UDP_PLATFORM(&udp),
    .now = now,
    .date = date,
    .random = random_bits,
    .log = log_line,
    .flash = &flash.device,
};

static int open_core(void) {
  char text[METALRAFT_FAULT_TEXT];
  const metalraft_core_options wanted = {
      .module = metalraft_module,
      .module_bytes = metalraft_module_bytes,
      .sha256 = metalraft_module_sha256,
      .pool = (uint8_t *)pool,
      .pool_bytes = sizeof pool,
      .arena_bytes = 65536,
      .stack_bytes = METALRAFT_STACK_BYTES,
  };
  if (metalraft_core_open(&core, &wanted) == METALRAFT_STATUS_OK) return 0;
  metalraft_fault_text(&core, text, sizeof text);
  log_line(NULL, text);
  return -1;
}

static int start_node(void) {
  const mr_node_options wanted = {
      .plan = options.plan,
      .machine = machine,
      .bootstrap = (const uint8_t *)options.members.words,
      .bootstrap_length = options.members.length,
      .aead = options.datagram_key == NULL ? NULL : &aead,
      .unsealed_too = options.unsealed_too,
      .slots = slots.device == NULL ? NULL : &slots,
  };
  if (mr_node_start(&node, &core, &platform, &wanted) == 0) return 0;
  log_line(NULL, node.problem);
  return -1;
}

#ifdef METALRAFT_NODE_FAULTS
/* Only in the build for the tests: "test-trap" moves the node out of its memory, so that the core traps at the next call;
 * "test-invariant" breaks a rule of its arena. Returns whether the line was one of these. */
static int provoke(const char *text) {
  if (strcmp(text, "test-trap") == 0) {
    node.core.handle = UINT32_MAX - 7;
    return 1;
  }
  if (strcmp(text, "test-invariant") == 0) {
    ((metalraft_node *)(uintptr_t)node.core.state)->read_ticket = UINT64_MAX;
    return 1;
  }
  return 0;
}
#else
static int provoke(const char *text) {
  (void)text;
  return 0;
}
#endif

/* Takes what standard input has. Returns 0 at its end. */
static int take_input(void) {
  char bytes[256];
  const ssize_t length = read(STDIN_FILENO, bytes, sizeof bytes);
  if (length == 0) return 0;
  for (ssize_t i = 0; i < length; i++) {
    const mr_line_result result = mr_line_take(&line, bytes[i]);
    if (result == MR_LINE_TOO_LONG) print(NULL, "refused: the line is too long");
    else if (result == MR_LINE_WHOLE && !provoke(line.text)) mr_console_line(&console, line.text);
  }
  return 1;
}

/* Runs until standard input ends or the node fails; returns whether it was the former. */
static int run(uint64_t *ticks) {
  struct pollfd waits[3] = {{STDIN_FILENO, POLLIN, 0}, {udp.socket, POLLIN, 0}, {udp.broadcasts, POLLIN, 0}};
  for (;;) {
    const int32_t wait = mr_node_tick(&node);
    if (wait < 0) return 0;
    (*ticks)++;
    if (poll(waits, 3, (int)wait) < 0 && errno != EINTR) return 0;
    if ((waits[0].revents & (POLLIN | POLLHUP)) != 0 && !take_input()) return 1;
  }
}

/* Runs the node, from its flash again when the core trapped. Returns the process's exit status. */
static int live(void) {
  char started[200];
  for (int restarts = 0; restarts < MAX_RESTARTS; restarts++) {
    uint64_t ticks = 0;
    if (open_core() != 0 || start_node() != 0) return 1;
    mr_console_init(&console, &node, print, NULL);
    console.own_address = options.listen;
    snprintf(started, sizeof started, "{\"started\":%lu,\"port\":%u,\"interpreter\":\"%s\",\"term\":%llu,\"last\":%llu}",
             (unsigned long)options.plan.id, udp.port, mr_engine_name(),
             (unsigned long long)node.log.state.term, (unsigned long long)node.log.state.last);
    print(NULL, started);
    const int is_over = run(&ticks);
    const int trapped = core.fault.kind == METALRAFT_FAULT_TRAP || core.fault.kind == METALRAFT_FAULT_INVARIANT;
    if (!is_over) log_line(NULL, node.problem);
    mr_node_stop(&node);
    metalraft_core_close(&core);
    if (is_over || !trapped) return is_over ? 0 : 1;
    if (ticks > 1) restarts = 0;
  }
  log_line(NULL, "the core traps whenever it is started");
  return 1;
}

static void seed_random(void) {
  const int file = open("/dev/urandom", O_RDONLY);
  if (file < 0 || read(file, &random_state, sizeof random_state) != (ssize_t)sizeof random_state) random_state = (uint64_t)time(NULL);
  if (file >= 0) close(file);
  random_state = random_state * 2 + 1 + options.plan.id;
  if (random_state == 0) random_state = 1;
}

/* Sets `machine`. Returns NULL, or the problem with the file. */
static const char *choose_machine(const char *path) {
  static uint8_t bytes[MAX_MACHINE_BYTES + 1];
#ifdef METALRAFT_APP_MACHINE
  machine = metalraft_app_machine();
#else
  machine = metalraft_store_machine();
#endif
  if (path == NULL) return NULL;
  FILE *file = fopen(path, "rb");
  if (file == NULL) return strerror(errno);
  const size_t length = fread(bytes, 1, sizeof bytes, file);
  fclose(file);
  machine = metalraft_wasm_machine(bytes, (uint32_t)length);
  return length == sizeof bytes ? "the file is longer than a machine may be" : NULL;
}

int main(int count, char **arguments) {
  const int parsed = mr_flags_parse(&options, count, arguments);
  if (parsed != 0) {
    if (parsed > 0) fputs(mr_flags_usage, stdout);
    return parsed > 0 ? 0 : 2;
  }
  const char *problem = options.datagram_key == NULL ? NULL : posix_begin_aead(&aead, &options);
  if (problem != NULL) {
    fprintf(stderr, "metalraft-node: --datagram-key %s: %s\n", options.datagram_key, problem);
    return 2;
  }
  problem = choose_machine(options.machine);
  if (problem != NULL) {
    fprintf(stderr, "metalraft-node: --machine %s: %s\n", options.machine, problem);
    return 2;
  }
  problem = posix_flash_open(&flash, options.flash);
  if (problem != NULL) {
    fprintf(stderr, "metalraft-node: %s: %s\n", options.flash, problem);
    return 1;
  }
  if (options.machine != NULL && options.datagram_key != NULL) problem = posix_slots_open(&slots, &slots_flash, options.flash);
  if (problem != NULL) {
    fprintf(stderr, "metalraft-node: %s.slots: %s\n", options.flash, problem);
    return 1;
  }
  if (options.format && mr_flash_log_format(&flash.device) != MR_FLASH_OK) {
    fprintf(stderr, "metalraft-node: %s cannot be erased\n", options.flash);
    return 1;
  }
  problem = mr_udp_open(&udp, options.listen, log_line);
  if (problem != NULL) {
    fprintf(stderr, "metalraft-node: cannot listen on %s: %s\n", options.listen, problem);
    return 1;
  }
  if (options.datagram_key != NULL) mr_udp_hear_broadcasts(&udp);
  seed_random();
  return live();
}
