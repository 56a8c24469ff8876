/*
 * The switch to the next machine, with a power cut in every write and erase of flash: on each board, and on all at once. Afterwards all
 * boards run the next machine, have migrated once, hold all that was acknowledged, and keep no entry of the previous machine.
 *
 *   metalraft-switch-test tally-1.wasm tally-2.wasm
 */
#include <stdio.h>
#include <string.h>

#include "tally.h"

#define ALL 0u
/* Heartbeats for an election, the switch, and a command's deadline. */
#define BEATS 60u

static void expect(int holds, const char *otherwise) {
  if (!holds) cluster_give_up(otherwise);
}

static void flash_all(void) {
  tally_use_next();
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) cluster_restart(id);
}

static void check(uint32_t commands, int outcome) {
  const uint32_t total = tally_query(1, "total");
  expect(total == commands + 1000 ? outcome != METALRAFT_NOT_DONE : total == commands && outcome != METALRAFT_DONE, "the total is wrong");
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) {
    const mr_flash_state *log = &cluster_board(id)->log.state;
    expect(tally_query(id, "migrated") == 1 && tally_query(id, "total") == total, "the boards differ");
    expect(log->compacted > commands && log->compacted == log->snapshot_index, "entries of the previous machine are left");
  }
}

/* Returns whether the power was cut before the switch had ended. */
static int run(uint32_t commands, uint32_t victim, uint32_t operation) {
  int outcome, was_cut = 0;
  tally_open();
  for (uint32_t i = 0; i < commands; i++) tally_commit("add 1");
  flash_all();
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) cluster_cut_power(id, victim == ALL || victim == id ? operation : 0);
  tally_submit("add 1000", &outcome);
  tally_pass(BEATS);
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) was_cut |= !cluster_has_power(id);
  flash_all();
  tally_pass(BEATS);
  check(commands, outcome);
  cluster_close();
  return was_cut;
}

int main(int count, char **arguments) {
  uint32_t cuts = 0;
  tally_load(count, arguments);
  /* The switch comes at several places in a sector, so that some snapshots open and erase the next. */
  for (uint32_t commands = 2; commands <= 50; commands += 12) {
    for (uint32_t victim = ALL; victim <= TALLY_MEMBERS; victim++) {
      for (uint32_t operation = 1; run(commands, victim, operation); operation++) cuts++;
    }
  }
  printf("%lu power cuts\n", (unsigned long)cuts);
  return 0;
}
