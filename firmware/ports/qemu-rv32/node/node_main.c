/*
 * A whole node on the emulated board: the core in its engine, the log on the emulated NOR flash, datagrams by lwIP, commands on
 * the serial console. Its settings are the flags of a node that runs as a process (settings/flags.c), passed on by the
 * emulator; --flash is the board's own, and --listen only says where others find it.
 * With --pool=BYTES, the memory is laid out as on an ESP32: a pool of that size, and a heap for the core.
 *
 * When the core traps, the board logs the reason and starts again from its log, as an ESP32 does. When the node stops for another
 * reason, starting again would not help: it logs the reason, gives it in response to each line of the console, and stays.
 */
#include <stdio.h>
#include <string.h>

#include "board.h"
#include "devices.h"
#include "flags.h"
#include "line.h"
#include "metalraft/module.h"
#include "metalraft/sizes.h"
#include "network.h"
#include "node.h"
#include "nor_flash.h"
#include "options.h"
#include "random.h"
#include "report.h"
#include "semihosting.h"

/* The UDP port of the board. The emulator shows it under the address that the configuration has. */
#define PORT 7400
#define TEXT_OF(value) #value
#define TEXT(value) TEXT_OF(value)

/* Five members with an address for HTTP each, and the other flags. */
#define COMMAND_LINE_BYTES 896u
#define MAX_WORDS 24

/* Between a trap and the restart, in ms: time to read why, and no hot loop if it traps each time. */
#define RESTART_DELAY 1000u

static metalraft_core core;
static mr_node node;
static mr_console console;
static mr_line line;
static const metalraft_machine *machine;
static char own_address[sizeof "255.255.255.255:65535"];
/* Bytes at the end of the pool that hold the file of a .wasm machine. */
static size_t machine_bytes;
static size_t pool_bytes;
static uint64_t random_state;
/* Placed by memory.ld: what the network takes is told apart. */
static mr_aead aead __attribute__((section(".bss.network_aead")));

static uint64_t now(void *context) {
  (void)context;
  return devices_now();
}

static uint64_t date(void *context) {
  (void)context;
  return devices_date() / 1000000;
}

static uint32_t random_bits(void *context) {
  (void)context;
  return mr_random(&random_state);
}

static void print(void *context, const char *text) {
  (void)context;
  console_write("", text);
}

static void log_line(void *context, const char *text) {
  (void)context;
  console_write("metalraft: ", text);
}

static const mr_platform platform = {
    .now = now,
    .date = date,
    .random = random_bits,
    .receive = network_receive,
    .note_sender = network_note_sender,
    .send = network_send,
    .reply = network_reply,
    .last_sender = network_last_sender,
    .locate = network_locate,
    .log = log_line,
    .flash = &nor_flash,
    .move = network_move,
};

/* Reads less than `capacity` bytes of a file of the machine that emulates the board. Returns how many, or -1. */
static int read_host_file(const char *name, void *into, size_t capacity) {
  const int file = semihosting_open(name, SEMIHOSTING_READ);
  const int length = file < 0 ? -1 : semihosting_read(file, into, capacity);
  if (file >= 0) semihosting_close(file);
  return length;
}

/* Begins with the cluster's key for datagrams. Key and randomness come from the machine that emulates the board. */
static void begin_aead(const metalraft_plan *plan, const char *file) {
  char keys[MR_AEAD_KEYS_TEXT];
  uint8_t seed[MR_AEAD_KEY];
  const int length = read_host_file(file, keys, sizeof keys);
  if (length < 0 || length == (int)sizeof keys) options_refuse("this is no file of keys: ", file);
  keys[length] = '\0';
  if (read_host_file("/dev/urandom", seed, sizeof seed) != (int)sizeof seed) options_refuse("there is no ", "/dev/urandom");
  const char *problem = mr_aead_begin(&aead, plan->id, plan->cluster, keys, seed);
  if (problem != NULL) options_refuse("--datagram-key: ", problem);
}

/* A chip has a .wasm machine in its flash. This board's flash is write-protected, so the file takes the end of the pool. */
static const metalraft_machine *choose_machine(const char *file) {
#ifdef METALRAFT_APP_MACHINE
  if (file == NULL) return metalraft_app_machine();
#else
  if (file == NULL) return metalraft_store_machine();
#endif
  uint8_t *pool = board_pool();
  const int length = read_host_file(file, pool, board_pool_size() / 2);
  if (length < 0 || (size_t)length == board_pool_size() / 2) options_refuse("--machine is not there, or too long: ", file);
  machine_bytes = (size_t)length;
  return metalraft_wasm_machine(memmove(pool + board_pool_size() - machine_bytes, pool, machine_bytes), (uint32_t)length);
}

/* Reads the settings. An invalid setting ends the emulation: nobody can change them while it runs. */
__attribute__((noinline)) static void read_settings(mr_flags *options) {
  char text[COMMAND_LINE_BYTES];
  char *words[MAX_WORDS] = {"metalraft-board", "--listen", "0.0.0.0:" TEXT(PORT), "--flash", "pflash"};
  int count = 5;
  char *rest = text;
  board_option pool = {"--pool=", NULL};
  if (!semihosting_command_line(text, sizeof text)) options_refuse("the command line is too long", "");
  strtok_r(text, " ", &rest);
  for (char *word; (word = strtok_r(NULL, " ", &rest)) != NULL;) {
    if (count == MAX_WORDS) options_refuse("too many settings from here on: ", word);
    if (strncmp(word, pool.name, strlen(pool.name)) == 0) pool.value = word + strlen(pool.name);
    else words[count++] = word;
  }
  if (mr_flags_parse(options, count, words) != 0) {
    console_finish();
    semihosting_exit(BOARD_USAGE);
  }
  /* Here, because the texts end with this function. */
  snprintf(own_address, sizeof own_address, "%s", options->listen);
  machine = choose_machine(options->machine);
  const size_t free_bytes = board_pool_size() - machine_bytes;
  pool_bytes = options_number(&pool, free_bytes) / 8 * 8;
  uint8_t *pool_end = (uint8_t *)board_pool() + pool_bytes;
  if (pool.value != NULL) board_heap = (struct board_heap){pool_end, free_bytes - pool_bytes};
  if (options->datagram_key != NULL) begin_aead(&options->plan, options->datagram_key);
}

static const char *open_core(uint32_t id) {
  char report[MR_REPORT_LINE];
  const metalraft_core_options wanted = {
      .module = metalraft_module,
      .module_bytes = metalraft_module_bytes,
      .sha256 = metalraft_module_sha256,
      .pool = board_pool(),
      .pool_bytes = pool_bytes,
      .arena_bytes = METALRAFT_ARENA_BYTES,
      .stack_bytes = METALRAFT_STACK_BYTES,
  };
  const int32_t status = metalraft_core_open(&core, &wanted);
  mr_report_core(&core, id, report);
  log_line(NULL, report);
  if (status == METALRAFT_STATUS_OK) return NULL;
  metalraft_fault_text(&core, node.problem, sizeof node.problem);
  return node.problem;
}

static const char *start_node(const mr_flags *options) {
  char report[MR_REPORT_LINE];
  const mr_node_options wanted = {
      .plan = options->plan,
      .machine = machine,
      .bootstrap = (const uint8_t *)options->members.words,
      .bootstrap_length = options->members.length,
      .aead = aead.key_count == 0 ? NULL : &aead,
      .unsealed_too = options->unsealed_too,
      .slots = &nor_slots,
  };
  if (mr_node_start(&node, &core, &platform, &wanted) != 0) return node.problem;
  mr_console_init(&console, &node, print, NULL);
  console.own_address = own_address;
  mr_report_log(&node, report);
  log_line(NULL, report);
  return NULL;
}

__attribute__((noinline)) static const char *start(void) {
  mr_flags options;
  devices_open();
  read_settings(&options);
  random_state = devices_date() * 2 + 1 + (uint64_t)options.plan.id * UINT64_C(0x9e3779b97f4a7c14);
  const char *problem = nor_flash_open();
  if (problem == NULL && options.format && mr_flash_log_format(&nor_flash) != MR_FLASH_OK) {
    problem = "the flash cannot be erased";
  }
  if (problem == NULL) problem = network_open(PORT);
  if (problem == NULL) problem = open_core(options.plan.id);
  if (problem == NULL) problem = start_node(&options);
  return problem;
}

__attribute__((noreturn)) static void restart(void) {
  console_finish();
  devices_restart();
}

/* Where the command of the typed line begins: after its tag, if it has one. */
static char *command(void) {
  char *end = line.text[0] == '#' ? strchr(line.text, ' ') : NULL;
  return end == NULL ? line.text : end + 1;
}

/* This port's own commands: "memory", the use of RAM; "restart", as after a loss of power. Returns whether the line
 * was one of these. */
static int do_own(void) {
  char description[BOARD_DESCRIPTION] = "ok";
  char *word = command();
  const int is_restart = strcmp(word, "restart") == 0;
  if (!is_restart && strcmp(word, "memory") != 0) return 0;
  if (!is_restart) board_describe(mr_engine_pool_needed(), description);
  *word = '\0';
  console_write(line.text, description);
  if (is_restart) restart();
  return 1;
}

/* Does what was typed. */
static void take_input(void) {
  for (int byte; (byte = console_read()) >= 0;) {
    const mr_line_result result = mr_line_take(&line, (char)byte);
    if (result == MR_LINE_TOO_LONG) print(NULL, "refused: the line is too long");
    else if (result == MR_LINE_WHOLE && !do_own()) mr_console_line(&console, line.text);
  }
}

/* The node has failed for good: that is the response to every line. */
__attribute__((noreturn)) static void stay(const char *problem) {
  for (;;) {
    devices_wait(UINT32_MAX);
    for (int byte; (byte = console_read()) >= 0;) {
      if (mr_line_take(&line, (char)byte) == MR_LINE_OPEN) continue;
      char *word = command();
      snprintf(word, sizeof line.text - (size_t)(word - line.text), "refused: %s", problem);
      print(NULL, line.text);
    }
  }
}

/* Runs until the node fails; returns why. */
static const char *run(void) {
  for (;;) {
    const int32_t wait = mr_node_tick(&node);
    if (wait < 0) return node.problem;
    if (wait > 0) devices_wait((uint32_t)wait);
    network_woke();
    take_input();
  }
}

int main(void) {
  const char *problem = start();
  if (problem == NULL) problem = run();
  console_write("metalraft: stopped: ", problem);
  if (core.fault.kind != METALRAFT_FAULT_TRAP && core.fault.kind != METALRAFT_FAULT_INVARIANT) stay(problem);
  const uint64_t until = devices_now() + RESTART_DELAY;
  while (devices_now() < until) devices_wait(RESTART_DELAY);
  restart();
}
