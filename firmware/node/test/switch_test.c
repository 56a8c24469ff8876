/*
 * The switch to the next machine, with a power cut in every write and erase of flash: on each board, and on all at once. Afterwards all
 * boards run the next machine, have migrated once, hold all that was acknowledged, and keep no entry of the previous machine.
 *
 *   metalraft-switch-test tally-1.wasm tally-2.wasm
 */
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "cluster.h"
#include "wasm_machine.h"
#include "wasm_text.h"

#define MEMBERS 3u
#define ALL 0u
/* Heartbeats for an election, the switch, and a command's deadline. */
#define BEATS 60u
#define IN_FLIGHT (-1)

static struct {
  uint32_t length;
  uint8_t bytes[32768];
} files[2];
static unsigned flashed;
static mr_wasm_machine machines[CLUSTER_BOARDS + 1];

static void expect(int holds, const char *otherwise) {
  if (!holds) cluster_give_up(otherwise);
}

static metalraft_machine machine_of(uint32_t id) { return *mr_wasm_machine_init(&machines[id], files[flashed].bytes, files[flashed].length); }

static void ignore(uint32_t id, const char *line) { (void)id, (void)line; }

static void pass(uint32_t beats) {
  for (; beats > 0; beats--) {
    cluster_pass();
    cluster_settle();
  }
}

static metalraft_buffer encode(uint32_t id, const char *line) {
  static uint8_t bytes[64];
  metalraft_buffer call = {bytes, sizeof bytes, 0};
  expect(mr_wasm_encode(cluster_board(id)->options.machine, line, &call), "a board's machine lacks a call");
  return call;
}

/* The power of board 2 may be gone already: then nobody hears of the outcome. */
static void done(void *context, const mr_completion *completion) {
  *(int *)context = cluster_has_power(2) ? (int)completion->outcome : METALRAFT_UNKNOWN;
}

static void submit(const char *line, int *outcome) {
  const metalraft_buffer call = encode(2, line);
  *outcome = IN_FLIGHT;
  expect(mr_node_submit(cluster_board(2), call.bytes, call.length, done, outcome) == METALRAFT_STATUS_OK, "a command is refused");
}

static void commit(const char *line) {
  int outcome;
  submit(line, &outcome);
  while (outcome == IN_FLIGHT) pass(1);
  expect(outcome == METALRAFT_DONE, "a command does not get through");
}

static uint32_t query(uint32_t id, const char *line) {
  uint8_t bytes[4];
  const metalraft_buffer call = encode(id, line);
  metalraft_buffer result = {bytes, sizeof bytes, 0};
  expect(mr_node_query(cluster_board(id), call.bytes, call.length, &result) == 0, "a query fails");
  return mr_get_u32(bytes);
}

static void begin(void) {
  cluster_open();
  cluster_run(machine_of);
  cluster_log_to(ignore);
  flashed = 0;
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
}

static void flash_all(void) {
  flashed = 1;
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_restart(id);
}

static void check(uint32_t commands, int outcome) {
  const uint32_t total = query(1, "total");
  expect(total == commands + 1000 ? outcome != METALRAFT_NOT_DONE : total == commands && outcome != METALRAFT_DONE, "the total is wrong");
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    const mr_flash_state *log = &cluster_board(id)->log.state;
    expect(query(id, "migrated") == 1 && query(id, "total") == total, "the boards differ");
    expect(log->compacted > commands && log->compacted == log->snapshot_index, "entries of the previous machine are left");
  }
}

/* Returns whether the power was cut before the switch had ended. */
static int run(uint32_t commands, uint32_t victim, uint32_t operation) {
  int outcome, was_cut = 0;
  begin();
  for (uint32_t i = 0; i < commands; i++) commit("add 1");
  flash_all();
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_cut_power(id, victim == ALL || victim == id ? operation : 0);
  submit("add 1000", &outcome);
  pass(BEATS);
  for (uint32_t id = 1; id <= MEMBERS; id++) was_cut |= !cluster_has_power(id);
  flash_all();
  pass(BEATS);
  check(commands, outcome);
  cluster_close();
  return was_cut;
}

/* Boards without a date restart one by one while a timer runs, as in an upgrade. Returns the heartbeats until it fires. */
static uint32_t time_across_restarts(void) {
  uint32_t beats = 0;
  begin();
  commit("arm 30000");
  flashed = 1;
  for (; query(1, "rung") == 0 && beats < 20 * BEATS; beats++) {
    if (beats % BEATS == BEATS - 1 && beats < MEMBERS * BEATS) cluster_restart(1 + beats / BEATS);
    pass(1);
  }
  cluster_close();
  return beats;
}

int main(int count, char **arguments) {
  uint32_t cuts = 0;
  expect(count == 3, "give the two machines");
  for (unsigned i = 0; i < 2; i++) {
    FILE *file = fopen(arguments[1 + i], "rb");
    expect(file != NULL, "a machine is not there");
    files[i].length = (uint32_t)fread(files[i].bytes, 1, sizeof files[i].bytes, file);
    fclose(file);
  }
  /* The switch comes at several places in a sector, so that some snapshots open and erase the next. */
  for (uint32_t commands = 2; commands <= 50; commands += 12) {
    for (uint32_t victim = ALL; victim <= MEMBERS; victim++) {
      for (uint32_t operation = 1; run(commands, victim, operation); operation++) cuts++;
    }
  }
  printf("%lu power cuts\n", (unsigned long)cuts);
  printf("a timer of 300 heartbeats fires after %lu\n", (unsigned long)time_across_restarts());
  return 0;
}
