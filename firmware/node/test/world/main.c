/*
 * One run: the sizes that its seed draws, and its rounds of faults and recovery.
 *
 *   metalraft-world DIRECTORY_OF_MACHINES SEED [--verbose]
 */
#include <stdio.h>
#include <stdlib.h>

#include "metalraft/module.h"
#include "random.h"
#include "settings.h"
#include "world.h"

#define ROUNDS 2u
/* In ms. */
#define ROUND_TIME 50000u

struct world world;
static uint64_t random_state;

uint32_t below(uint32_t bound) { return mr_random(&random_state) % bound; }

board *any_board(void) { return &world.boards[below(BOARDS)]; }

static void draw_settings(void) {
  world.is_typed = count("runs: with a .wasm machine", below(4) != 0);
  world.has_key = count("runs: with a key", below(world.is_typed ? 8 : 2) != 0);
  world.has_dates = count("runs: with the date", below(2));
  world.date_offset = EPOCH;
  world.has_smallest_log = count("runs: with the smallest partition", below(3) != 0);
  world.prefers_flashing = below(5) == 0;
  world.initial_members = ONE_OF(0, 0, 2, 3, 3, 5);
  world.plain_bytes = ONE_OF(4, 600, 4000, sizeof world.boards->plain.cells);
  world.plan = mr_board_plan(1, 0, 1000);
  if (count("runs: with a smaller plan", below(2))) {
    world.plan.max_message = ONE_OF(512, METALRAFT_BOARD_MESSAGE);
    world.plan.window_entries = ONE_OF(16, 32);
    world.plan.window_bytes = world.plan.max_message * ONE_OF(2, 4);
    world.plan.inflight_messages = ONE_OF(1, 8);
    world.plan.keep_entries = ONE_OF(0, 1, 4);
  }
  const uint32_t max_command = world.plan.max_message - METALRAFT_MESSAGE_FORMAT_APPEND - METALRAFT_ENTRY_SIZE;
  world.max_padding = ONE_OF(8, 255, max_command - 4);
  trace(NULL,
        "typed %d, key %d, dates %d, initial members %u, messages of %u bytes, a window of %u bytes, %u entries kept",
        world.is_typed, world.has_key, world.has_dates, world.initial_members, world.plan.max_message,
        world.plan.window_bytes, world.plan.keep_entries);
}

static void run_round(void) {
  const uint32_t max_pause = ONE_OF(300, 1500, 5000);
  world.disturbance = ONE_OF(0, 2, 8, 20);
  world.call_interval = ONE_OF(3, 6, 20, 400);
  world.fault_interval = ONE_OF(100, 300, 1000);
  if (count("faults: boards that are off for a whole round",
            below(3) == 0 && leader() != NULL && raft(leader())->members > 2)) {
    switch_off(any_board(), ROUND_TIME);
  }
  for (const uint64_t end = board_time + ROUND_TIME; board_time < end; pass(STEP + below(max_pause))) {
    operate();
    if (below(25) == 0) inject_fault();
  }
  check_recovery();
}

/*
 * The image of new boards. If a project's machine was edited before the first start, the log begins with the previous
 * version, and the boards switch as soon as all have met.
 */
static uint32_t first_image(uint64_t seed) {
  const int is_edited = count("runs: with an edited machine from the start", world.is_typed && seed % 4 == 2);
  return !is_edited ? 1 : seed % 8 == 2 ? 2 : 3;
}

static void run(uint64_t seed) {
  const long blocks = heap_blocks;
  draw_settings();
  const uint32_t image = world.flashed = first_image(seed);
  world.version = world.first_version = image == 1 ? 1 : image - 1;
  EACH_BOARD(each) {
    each->image = image;
    each->hardware.host = (uint32_t)(each - world.boards) + 1;
    board_fit_slots(&each->hardware, BOARD_SLOT_SECTORS);
    erase(each);
  }
  pass(STEP);
  if (world.initial_members == 0) {
    create_cluster();
    pass(4000);
  }
  /* Half of the clusters elect their first leader without faults. In edited ones, a board starts amid the faults. */
  if (image > 1 && world.initial_members > 2) switch_off(&world.boards[2], below(ONE_OF(1000, 8000)));
  else pass(ONE_OF(0, 3000));
  for (uint32_t round = 0; round < ROUNDS; round++) run_round();
  if (count("outages: long power cuts amid a timer", world.is_typed && below(2))) check_long_power_cut();
  if (count("outages: power cuts amid a distant timer", world.is_typed && seed % 4 == 1)) check_distant_timer();
  check_tasks();
  check_erased_voter();
  check_absent_learner();
  EACH_BOARD(each) switch_off(each, 0);
  expect(NULL, heap_blocks == blocks, "the boards have not given back all of the pool");
  count("work: simulated seconds", (uint32_t)(board_time / 1000));
}

int main(int argument_count, char **arguments) {
  static uint64_t pool[METALRAFT_POOL_BYTES / sizeof(uint64_t)];
  const metalraft_core_options options = {
      .module = metalraft_module,
      .module_bytes = metalraft_module_bytes,
      .sha256 = metalraft_module_sha256,
      .pool = (uint8_t *)pool,
      .pool_bytes = sizeof pool,
      .arena_bytes = 2 * BOARDS * METALRAFT_BOARD_ARENA,
      .stack_bytes = METALRAFT_STACK_BYTES,
  };
  setvbuf(stdout, NULL, _IOLBF, 0);
  expect(NULL, argument_count >= 3, "usage: metalraft-world DIRECTORY_OF_MACHINES SEED [--verbose]");
  expect(NULL, metalraft_core_open(&world.core, &options) == METALRAFT_STATUS_OK, world.core.fault.detail);
  load_files(arguments[1]);
  const uint64_t seed = strtoull(arguments[2], NULL, 10);
  random_state = (seed + 1) * UINT64_C(0x9e3779b97f4a7c15);
  is_verbose = argument_count > 3;
  run(seed);
  print_counts();
  return 0;
}
