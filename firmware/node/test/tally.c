#include "tally.h"

#include <stdio.h>

#include "bytes.h"
#include "wasm_machine.h"
#include "wasm_text.h"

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

void tally_pass(uint32_t beats) {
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

void tally_submit(const char *line, int *outcome) {
  const metalraft_buffer call = encode(2, line);
  *outcome = TALLY_IN_FLIGHT;
  expect(mr_node_submit(cluster_board(2), call.bytes, call.length, done, outcome) == METALRAFT_STATUS_OK, "a command is refused");
}

void tally_commit(const char *line) {
  int outcome;
  tally_submit(line, &outcome);
  while (outcome == TALLY_IN_FLIGHT) tally_pass(1);
  expect(outcome == METALRAFT_DONE, "a command does not get through");
}

uint32_t tally_query(uint32_t id, const char *line) {
  uint8_t bytes[4];
  const metalraft_buffer call = encode(id, line);
  metalraft_buffer result = {bytes, sizeof bytes, 0};
  expect(mr_node_query(cluster_board(id), call.bytes, call.length, &result) == 0, "a query fails");
  return mr_get_u32(bytes);
}

void tally_open(void) {
  cluster_open();
  cluster_run(machine_of);
  cluster_log_to(ignore);
  flashed = 0;
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) cluster_start(id, TALLY_MEMBERS, CLUSTER_SECTORS);
}

void tally_use_next(void) { flashed = 1; }

void tally_load(int count, char **arguments) {
  expect(count == 3, "give the two machines");
  for (unsigned i = 0; i < 2; i++) {
    FILE *file = fopen(arguments[1 + i], "rb");
    expect(file != NULL, "a machine is not there");
    files[i].length = (uint32_t)fread(files[i].bytes, 1, sizeof files[i].bytes, file);
    fclose(file);
  }
}
