/*
 * A typed machine by seeds: commands on any board, and an upgrade board by board, while datagrams are lost, doubled and late, and
 * boards are cut off and restart. Each command adds an amount of its own, so the change of the total shows which one has run.
 *
 *   metalraft-typed-test tally-1.wasm tally-2.wasm [SEEDS]
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "cluster.h"
#include "random.h"
#include "wasm_machine.h"
#include "wasm_text.h"

#define MEMBERS 3u
#define COMMANDS 600u
#define SEEDS 20u
/* The amount of command 0. */
#define FIRST_AMOUNT 100
/* Datagrams that may be late at once. */
#define LATE 64u
/* Heartbeats in which all that is in flight has completed, and all boards have caught up. */
#define SETTLE_BEATS 150u

typedef struct command {
  /* The index at which a board first applied it or refused it, the result, and whether another entry has it too. */
  uint64_t index;
  int32_t code;
  int32_t total;
  int is_repeated;
  int is_complete;
  metalraft_outcome outcome;
} command;

static struct {
  uint8_t bytes[32768];
  uint32_t length;
} files[2];

static struct {
  uint64_t random_state;
  uint32_t isolated;
  uint64_t switch_index;
  int is_flashed[MEMBERS + 1];
  command commands[COMMANDS];
  struct {
    uint32_t to, length;
    uint8_t bytes[MR_AEAD_BYTES + MR_NODE_MESSAGE];
  } late[LATE];
} world;

static mr_wasm_machine machines[MEMBERS + 1];
static unsigned long seed;

static uint32_t below(uint32_t count) { return mr_random(&world.random_state) % count; }

static void expect(int holds, const char *flaw) {
  if (holds) return;
  fprintf(stderr, "seed %lu: ", seed);
  cluster_give_up(flaw);
}

static int32_t ask(mr_wasm_machine *wasm, const char *line) {
  uint8_t bytes[METALRAFT_RESULT_BYTES];
  metalraft_buffer buffer = {bytes, sizeof bytes, 0};
  expect(mr_wasm_encode(&wasm->machine, line, &buffer) && wasm->machine.query(wasm, bytes, buffer.length, &buffer) == 0, line);
  return (int32_t)mr_get_u32(bytes);
}

static void note_switch(uint64_t index) {
  for (uint32_t id = 1; id <= MEMBERS; id++) expect(world.is_flashed[id], "the switch came before all boards had the machine");
  expect(world.switch_index == 0 || world.switch_index == index, "boards have switched at different indexes");
  world.switch_index = index;
}

static int32_t watched_apply(void *context, uint64_t index, const uint8_t *entry, uint32_t length, metalraft_buffer *result) {
  mr_wasm_machine *wasm = context;
  const mr_wasm_file *running = wasm->running;
  const int32_t before = ask(wasm, "total");
  const int32_t code = wasm->machine.apply(wasm, index, entry, length, result);
  const int32_t total = ask(wasm, "total");
  const int32_t amount = length == METALRAFT_ENVELOPE_BYTES + 8 ? (int32_t)mr_get_u32(entry + length - 4) : 0;
  const uint32_t number = (uint32_t)(abs(amount) - FIRST_AMOUNT);
  if (wasm->running != running) note_switch(index);
  if (number >= COMMANDS || code == METALRAFT_CODE_STALE) {
    expect(total == before, "the total has changed without a command");
    return code;
  }
  command *own = &world.commands[number];
  if (own->index == 0) own->index = index, own->code = code, own->total = total;
  own->is_repeated |= index != own->index;
  expect(code == own->code, "a repeat has another code");
  expect(total - before == (index == own->index && code == 0 ? amount : 0), "a command has not run exactly once");
  return code;
}

static metalraft_machine machine_of(uint32_t id) {
  const int version = world.is_flashed[id];
  metalraft_machine machine = *mr_wasm_machine_init(&machines[id], files[version].bytes, files[version].length);
  machine.apply = watched_apply;
  return machine;
}

static uint32_t copies(uint32_t from, uint32_t to, const uint8_t *bytes) {
  const uint32_t drawn = below(100);
  (void)bytes;
  if (from == world.isolated || to == world.isolated || drawn < 10) return 0;
  return drawn < 20 ? 2 : 1;
}

/* Keeps a copy of some datagrams, each until another one takes its place. */
static void delay(uint32_t to, const uint8_t *bytes, uint32_t length) {
  const uint32_t slot = below(5 * LATE);
  if (slot >= LATE) return;
  if (world.late[slot].to != 0) cluster_throw_in(world.late[slot].to, world.late[slot].bytes, world.late[slot].length);
  world.late[slot].to = to;
  world.late[slot].length = length;
  memcpy(world.late[slot].bytes, bytes, length);
}

static void ignore_line(uint32_t id, const char *line) { (void)id, (void)line; }

static void done(void *context, const mr_completion *completion) {
  command *own = context;
  if (own == NULL) return;
  expect(!own->is_complete, "a command has completed twice");
  own->is_complete = 1;
  own->outcome = completion->outcome;
  if (completion->outcome != METALRAFT_DONE) return;
  expect(own->index != 0 && completion->code == own->code, "a command is done, and has not run");
  expect(own->code != 0 || (int32_t)mr_get_u32(completion->result) == own->total, "a command has got another result than its first");
}

static void submit(uint32_t id, const char *name, long argument, command *own) {
  static const mr_completion refused = {.outcome = METALRAFT_NOT_DONE};
  char line[32];
  uint8_t bytes[8];
  metalraft_buffer call = {bytes, sizeof bytes, 0};
  snprintf(line, sizeof line, "%s %ld", name, argument);
  expect(mr_wasm_encode(&machines[id].machine, line, &call), line);
  if (mr_node_submit(cluster_board(id), bytes, call.length, done, own) != METALRAFT_STATUS_OK) done(own, &refused);
}

static void pass(uint32_t beats) {
  for (; beats > 0; beats--) {
    cluster_settle();
    cluster_pass();
  }
}

static void flash(uint32_t id) {
  world.is_flashed[id] = 1;
  cluster_restart(id);
}

static void run_with_faults(void) {
  cluster_listen(delay);
  for (uint32_t number = 0; number < COMMANDS; number++) {
    /* The machine refuses a negative total, so a repeat of such a command could succeed later. */
    submit(1 + below(MEMBERS), "add", (below(2) ? 1 : -1) * (long)(FIRST_AMOUNT + number), &world.commands[number]);
    /* Single ticks leave requests and responses in flight when a fault comes. */
    for (uint32_t ticks = below(4); ticks > 0; ticks--) cluster_tick(1 + below(MEMBERS));
    if (below(25) == 0) world.isolated = below(2) * (1 + below(MEMBERS));
    if (below(80) == 0) cluster_restart(1 + below(MEMBERS));
    if (below(60) == 0) flash(1 + below(MEMBERS));
    if (below(2) == 0) cluster_settle();
    cluster_pass();
  }
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    if (!world.is_flashed[id]) flash(id);
  }
  world.isolated = 0;
  pass(SETTLE_BEATS);
  cluster_listen(NULL);
}

/* A timer of 20 s, whose leader is cut off halfway. The boards have no date. */
static void run_timer(void) {
  const uint32_t leader = cluster_board(1)->core.state->leader;
  const uint32_t other = leader % MEMBERS + 1;
  /* The followers' crystals have gained 5 s. */
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    if (id != leader) cluster_board(id)->clock.offset += 50 * CLUSTER_HEARTBEAT;
  }
  submit(other, "arm", 200 * CLUSTER_HEARTBEAT, NULL);
  pass(5);
  const uint64_t last = cluster_board(other)->core.state->last;
  pass(95);
  expect(cluster_board(other)->core.state->last == last, "an idle cluster has written an entry");
  world.isolated = leader;
  cluster_disturb(copies);
  pass(99);
  expect(ask(&machines[other], "rung") == 0, "the timer was early");
  cluster_disturb(NULL);
  pass(5);
  expect(ask(&machines[other], "rung") == 1, "the timer is late");
}

/* A timer of 4 s, among commands that each take a heartbeat to commit. */
static void run_timer_under_load(void) {
  const uint32_t leader = cluster_board(1)->core.state->leader;
  const int32_t rung = ask(&machines[leader], "rung");
  submit(leader, "arm", 40 * CLUSTER_HEARTBEAT, NULL);
  for (uint32_t beats = 0; beats < 40; beats += 2) {
    submit(leader, "add", 0, NULL);
    cluster_tick(leader);
    cluster_pass();
    pass(1);
  }
  expect(ask(&machines[leader], "rung") == rung, "the timer was early under load");
  pass(2);
  expect(ask(&machines[leader], "rung") == rung + 1, "the timer is late under load");
}

static void run(unsigned long outcomes[3], unsigned long *repeated) {
  memset(&world, 0, sizeof world);
  world.random_state = seed * UINT64_C(0x9e3779b97f4a7c15);
  cluster_open();
  cluster_run(machine_of);
  cluster_draw_from(&world.random_state);
  cluster_log_to(ignore_line);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  cluster_disturb(copies);
  run_with_faults();
  cluster_disturb(NULL);
  pass(SETTLE_BEATS);
  run_timer();
  pass(SETTLE_BEATS);
  run_timer_under_load();
  pass(5);
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    /* At 13, the migration traps, and the old machine stays. */
    expect(ask(&machines[id], "total") == 13 || ask(&machines[id], "migrated") == 1, "the migration has not run once");
    expect(memcmp(machines[id].state, machines[1].state, machines[1].running->state_bytes) == 0, "the boards differ");
  }
  for (const command *each = world.commands; each < world.commands + COMMANDS; each++) {
    expect(each->is_complete, "a command has not completed");
    expect(each->outcome != METALRAFT_NOT_DONE || each->index == 0, "a command that was not done has run");
    outcomes[each->outcome]++;
    *repeated += each->outcome == METALRAFT_DONE && each->is_repeated;
  }
  cluster_close();
}

int main(int count, char **arguments) {
  const unsigned long seeds = count > 3 ? strtoul(arguments[3], NULL, 10) : SEEDS;
  unsigned long outcomes[3] = {0}, repeated = 0;
  for (int version = 0; version < 2; version++) {
    FILE *file = count > 2 ? fopen(arguments[1 + version], "rb") : NULL;
    if (file == NULL) cluster_give_up("usage: metalraft-typed-test tally-1.wasm tally-2.wasm [SEEDS]");
    files[version].length = (uint32_t)fread(files[version].bytes, 1, sizeof files[version].bytes, file);
    fclose(file);
  }
  for (seed = 1; seed <= seeds; seed++) run(outcomes, &repeated);
  printf("%lu seeds: %lu done, %lu of them repeated in the log, %lu not done, %lu unknown\n", seeds, outcomes[METALRAFT_DONE], repeated,
         outcomes[METALRAFT_NOT_DONE], outcomes[METALRAFT_UNKNOWN]);
  return 0;
}
