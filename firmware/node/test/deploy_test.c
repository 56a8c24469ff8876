/*
 * Deployment among boards with a key. Board 1 is flashed with each file, and so stands for the member that deploys. All others keep the
 * image of version 1.
 *
 *   metalraft-deploy-test cuts|pools|refusals tally-1.wasm tally-2.wasm tally-3.wasm tally-large.wasm
 */
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "cluster.h"
#include "wasm_machine.h"
#include "wasm_text.h"

#define MEMBERS 3u
#define JOINER 4u
/* Heartbeats for an election, a fetch and a switch without faults; and a bound on any wait. */
#define BEATS 60u
#define MAX_BEATS 20000u

enum { V1, V2, V3, LARGE, FILES };

static struct {
  uint8_t bytes[65536];
  uint32_t length;
  uint8_t sha256[MR_SHA256_BYTES];
} files[FILES];

static struct {
  uint64_t random_state;
  uint32_t boards;
  /* The image of board 1, and another board that gets this image when it starts. */
  uint32_t flashed;
  unsigned image;
  uint32_t acknowledged;
  uint64_t switch_indexes[4];
} world;

static mr_wasm_machine machines[CLUSTER_BOARDS + 1];
static unsigned long run_number, cuts;

static void expect(int holds, const char *flaw) {
  if (holds) return;
  fprintf(stderr, "run %lu: ", run_number);
  cluster_give_up(flaw);
}

static int32_t watched_apply(void *context, uint64_t index, const uint8_t *entry, uint32_t length, metalraft_buffer *result) {
  mr_wasm_machine *wasm = context;
  const uint32_t before = wasm->running->version.number;
  const int32_t code = wasm->machine.apply(wasm, index, entry, length, result);
  uint64_t *known = &world.switch_indexes[wasm->running->version.number];
  if (wasm->running->version.number == before || !cluster_has_power((uint32_t)(wasm - machines))) return code;
  expect(*known == 0 || *known == index, "boards have switched at different indexes");
  *known = index;
  return code;
}

static metalraft_machine machine_of(uint32_t id) {
  const unsigned image = id == 1 || id == world.flashed ? world.image : V1;
  metalraft_machine machine = *mr_wasm_machine_init(&machines[id], files[image].bytes, files[image].length);
  machine.apply = watched_apply;
  return machine;
}

static void ignore_line(uint32_t id, const char *line) { (void)id, (void)line; }

static void count_done(void *context, const mr_completion *completion) {
  const uint32_t id = (uint32_t)((mr_wasm_machine *)context - machines);
  world.acknowledged += 2u * (completion->outcome == METALRAFT_DONE && completion->code == 0 && cluster_has_power(id));
}

static void add_two(uint32_t id) {
  uint8_t bytes[8];
  metalraft_buffer call = {bytes, sizeof bytes, 0};
  expect(mr_wasm_encode(&machines[id].machine, "add 2", &call), "a machine lacks add");
  if (cluster_has_power(id)) mr_node_submit(cluster_board(id), bytes, call.length, count_done, &machines[id]);
}

static uint32_t ask(uint32_t id, const char *line) {
  uint8_t bytes[METALRAFT_RESULT_BYTES];
  metalraft_buffer buffer = {bytes, sizeof bytes, 0};
  mr_wasm_machine *wasm = &machines[id];
  expect(mr_wasm_encode(&wasm->machine, line, &buffer) && wasm->machine.query(wasm, bytes, buffer.length, &buffer) == 0, line);
  return mr_get_u32(bytes);
}

/* One heartbeat. A board that has lost its power starts again, and must find its machine by itself. */
static void beat(void) {
  cluster_settle();
  cluster_pass();
  for (uint32_t id = 1; id <= world.boards; id++) {
    if (cluster_has_power(id)) continue;
    cuts++;
    cluster_restart(id);
    expect(!cluster_board(id)->deployment.is_stalled, "a power cut has left a board without its machine");
  }
}

static void pass(uint32_t beats) {
  for (; beats > 0; beats--) beat();
}

#define AWAIT(condition) \
  for (uint32_t waited = 0; !(condition); beat()) expect(waited++ < MAX_BEATS, "never: " #condition)

/* NULL while there is none. */
static mr_node *leader(void) {
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    if (cluster_has_power(id) && cluster_board(id)->core.state->role == METALRAFT_ROLE_LEADER) return cluster_board(id);
  }
  return NULL;
}

static int runs(uint32_t id, unsigned file) {
  return mr_version_is(machines[id].versions.running, files[file].sha256) && !cluster_board(id)->upgrade.needs_snapshot;
}

static int all_run(unsigned file) {
  for (uint32_t id = 1; id <= world.boards; id++) {
    if (!cluster_has_power(id) || !runs(id, file)) return 0;
  }
  return 1;
}

static void propose(uint64_t index, unsigned file) {
  uint8_t entry[METALRAFT_SWITCH_BYTES];
  mr_switch_write(entry, index, files[file].sha256);
  if (leader() != NULL) metalraft_propose(&leader()->core, entry, sizeof entry);
}

static int is_known(unsigned file) {
  const mr_deployment *deployment = &cluster_board(2)->deployment;
  return (deployment->index != 0 && memcmp(deployment->sha256, files[file].sha256, MR_SHA256_BYTES) == 0) || (file != V1 && runs(2, file));
}

static void announce(unsigned file) {
  for (uint32_t waited = 0; !is_known(file); beat()) {
    expect(waited < MAX_BEATS, "a deployment does not get into the log");
    if (waited++ % 10 == 0) propose(0, file);
  }
}

static void flash_first(unsigned file) {
  world.image = file;
  cluster_restart(1);
}

static void deploy(unsigned file) {
  flash_first(file);
  announce(file);
}

/* Board 3 has slots of so many sectors. */
static void open_cluster(uint32_t sectors) {
  memset(&world, 0, sizeof world);
  world.random_state = (run_number + 1) * UINT64_C(0x9e3779b97f4a7c15);
  world.boards = MEMBERS;
  cluster_open();
  cluster_aead("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
  cluster_run(machine_of);
  cluster_log_to(ignore_line);
  for (uint32_t id = 1; id <= CLUSTER_BOARDS; id++) {
    if (id != 3 || sectors > 0) cluster_fit_slots(id, id == 3 ? sectors : CLUSTER_SLOT_SECTORS);
  }
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  pass(BEATS / 2);
}

/* The cluster takes commands on this machine, and all boards have one state. */
static void close_cluster(unsigned file) {
  pass(BEATS);
  const uint32_t total = ask(2, "total");
  add_two(2);
  pass(10);
  expect(all_run(file), "a board runs another machine");
  expect(ask(2, "total") == total + 2 && total + 2 >= world.acknowledged, "a command is lost");
  expect(file != V3 || ask(2, "migrated") == 11, "a migration has not run once");
  for (uint32_t id = 2; id <= world.boards; id++) {
    expect(memcmp(machines[id].state, machines[1].state, machines[1].running->state_bytes) == 0, "the boards differ");
  }
  cluster_close();
}

static int has_joiner(void) {
  if (leader() != NULL) mr_node_add(leader(), JOINER, "", 0);
  return cluster_board(JOINER)->core.state->members == JOINER;
}

/* Two deployments, with a power cut in one operation of flash. Returns whether there were so many. */
static int run_cut(int cuts_all, uint32_t operation) {
  const unsigned long before = cuts;
  open_cluster(CLUSTER_SLOT_SECTORS);
  add_two(2);
  pass(2);
  flash_first(V2);
  for (uint32_t id = 2; id <= (cuts_all ? 3u : 2u); id++) cluster_cut_power(id, operation);
  announce(V2);
  AWAIT(all_run(V2));
  deploy(V3);
  AWAIT(all_run(V3));
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_cut_power(id, 0);
  close_cluster(V3);
  return cuts > before;
}

static void expect_state(uint32_t id, mr_deploy_state state, const char *scenario) {
  pass(BEATS);
  expect(cluster_board(id)->deployment.state == state, scenario);
  printf("%s\n", scenario);
}

static void run_refusals(void) {
  open_cluster(0);
  deploy(V2);
  expect_state(3, MR_DEPLOY_NEEDS_FLASHING, "a board without slots is awaited");
  expect(all_run(V1), "the switch has not waited");
  world.flashed = 3;
  cluster_restart(3);
  close_cluster(V2);

  open_cluster(2);
  deploy(V2);
  expect_state(3, MR_DEPLOY_TOO_LARGE, "a file is larger than a slot");
  announce(V1);
  cluster_restart(2);
  cluster_tick(2);
  expect(machines[2].newest == machines[2].running, "a withdrawn deployment is resumed");
  expect_state(3, MR_DEPLOY_IDLE, "a deployment is withdrawn");
  close_cluster(V1);

  open_cluster(CLUSTER_SLOT_SECTORS);
  flash_first(LARGE);
  /*
   * These boards share a pool, so a module that is opened again may need a new place for its stack of 16 KiB. There is
   * room for one, so only board 3 is left to try the file.
   */
  world.flashed = 2;
  cluster_restart(2);
  cluster_limit_pool(20000);
  announce(LARGE);
  expect_state(3, MR_DEPLOY_NO_ROOM, "a file is too large for the RAM");
  close_cluster(V1);

  open_cluster(CLUSTER_SLOT_SECTORS);
  cluster_slots(3)->worn[1] = 1;
  deploy(V2);
  expect_state(3, MR_DEPLOY_FLASH_FAILED, "a slot is worn");
  close_cluster(V1);

  open_cluster(CLUSTER_SLOT_SECTORS);
  machines[1].versions.set_slot(&machines[1], 1, files[V3].bytes, files[V3].length);
  announce(V3);
  expect_state(3, MR_DEPLOY_INVALID, "a file was built from another");
  close_cluster(V1);

  open_cluster(CLUSTER_SLOT_SECTORS);
  deploy(V2);
  AWAIT(all_run(V2));
  deploy(V3);
  AWAIT(all_run(V3));
  propose(0, V2);
  expect_state(3, MR_DEPLOY_IDLE, "a withdrawal after the switch begins no deployment");
  close_cluster(V3);
}

/* The leader's window still has all entries, and the joiner has no code for the first ones. */
static void run_young_log(void) {
  open_cluster(CLUSTER_SLOT_SECTORS);
  deploy(V2);
  AWAIT(all_run(V2));
  deploy(V3);
  AWAIT(all_run(V3));
  expect(leader()->core.state->first == 1, "the log is not young");
  world.flashed = world.boards = JOINER;
  cluster_start(JOINER, 0, CLUSTER_SECTORS);
  AWAIT(has_joiner());
  expect_state(JOINER, MR_DEPLOY_IDLE, "a board joins a young log with the latest file");
  close_cluster(V3);
}

static void flash_members(unsigned file) {
  world.image = file;
  for (world.flashed = MEMBERS; world.flashed > 0; world.flashed--) cluster_restart(world.flashed);
}

/* No member has the running file any more, so the switch must not wait until a learner has fetched it. */
static void run_flashing(void) {
  open_cluster(CLUSTER_SLOT_SECTORS);
  flash_members(V2);
  AWAIT(all_run(V2));
  AWAIT(mr_node_add(leader(), JOINER, "", 1) == METALRAFT_STATUS_OK);
  pass(2);
  flash_members(V3);
  world.boards = JOINER;
  cluster_start(JOINER, 0, CLUSTER_SECTORS);
  expect_state(JOINER, MR_DEPLOY_IDLE, "a board is added while the others are flashed");
  close_cluster(V3);
}

/* The log names a file that the board lacks. */
static void run_stalls(void) {
  open_cluster(CLUSTER_SLOT_SECTORS);
  deploy(V2);
  AWAIT(all_run(V2));
  cluster_slots(3)->cells[1000] ^= 1;
  cluster_restart(3);
  expect(cluster_board(3)->deployment.is_stalled, "a damaged slot is not noticed");
  expect_state(3, MR_DEPLOY_IDLE, "a damaged slot is fetched again");
  close_cluster(V2);

  open_cluster(CLUSTER_SLOT_SECTORS);
  machines[1].versions.set_slot(&machines[leader()->options.plan.id], 1, files[V2].bytes, files[V2].length);
  propose(leader()->core.state->last + 1, V2);
  const uint32_t follower = leader()->options.plan.id % MEMBERS + 1;
  for (uint32_t ticks = 0; !cluster_board(follower)->deployment.is_stalled; ticks++) {
    expect(ticks < 100, "a switch without its file does not stall");
    cluster_tick(1 + ticks % MEMBERS);
  }
  expect_state(follower, MR_DEPLOY_IDLE, "a switch waits for its file");
  close_cluster(V2);

  /* The board has that version only as the previous machine of a later file. */
  open_cluster(CLUSTER_SLOT_SECTORS);
  machines[3].versions.set_slot(&machines[3], 1, files[V3].bytes, files[V3].length);
  deploy(V2);
  expect_state(3, MR_DEPLOY_IDLE, "a switch gets the whole file");
  close_cluster(V2);

  open_cluster(CLUSTER_SLOT_SECTORS);
  deploy(V2);
  AWAIT(all_run(V2));
  world.image = V1;
  cluster_draw_from(&world.random_state);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_remove(id);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  pass(BEATS);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_restart(id);
  expect_state(3, MR_DEPLOY_IDLE, "a new cluster ignores old slots");
  close_cluster(V1);
}

static void load(unsigned file, const char *path) {
  mr_wasm_file read[2];
  FILE *opened = fopen(path, "rb");
  expect(opened != NULL, "a machine is not there");
  files[file].length = (uint32_t)fread(files[file].bytes, 1, sizeof files[file].bytes, opened);
  fclose(opened);
  const uint32_t count = mr_wasm_file_read(read, files[file].bytes, files[file].length);
  expect(count > 0, "a file is no machine");
  memcpy(files[file].sha256, read[count - 1].version.sha256, MR_SHA256_BYTES);
}

static uint32_t reserve_bytes;

static int32_t offer(mr_wasm_machine *wasm, unsigned file) {
  wasm->versions.set_next(wasm, NULL);
  return wasm->versions.set_next(wasm, wasm->versions.set_slot(wasm, 0, files[file].bytes, files[file].length));
}

/* A lone machine is offered one file and then another. Returns whether it has switched to the latter. */
static int switches_in(uint32_t pool_bytes, unsigned withdrawn, unsigned file) {
  static uint64_t pool[16384];
  uint8_t entry[METALRAFT_SWITCH_BYTES];
  mr_wasm_machine *wasm = &machines[1];
  const metalraft_machine *machine = mr_wasm_machine_init(wasm, files[V1].bytes, files[V1].length);
  int32_t code = MR_VERSION_NO_ROOM;
  expect(pool_bytes <= sizeof pool && mr_engine_start((uint8_t *)pool, pool_bytes), "no pool holds the file");
#if WASM_MEM_ALLOC_WITH_USAGE
  mr_engine_reserve(reserve_bytes);
#endif
  if (machine->start(wasm) == 0) {
    expect(withdrawn == FILES || offer(wasm, withdrawn) >= 0, "a refused file has stopped the machine");
    code = offer(wasm, file);
    expect(code == 0 || code == MR_VERSION_NO_ROOM, "a lack of room is not reported as such");
    expect(code != 0 || machine->extension->rehearse(wasm, 1, entry) == 0, "an accepted file fails its rehearsal");
    expect(code != 0 || machine->apply(wasm, 1, entry, sizeof entry, NULL) == 0, "an accepted file fails its switch");
    expect(ask(1, "total") == 0, "the state has changed");
    machine->stop(wasm);
  }
  mr_engine_stop();
  return code == 0;
}

/* The run's number is the size of the pool. */
static void run_pools(unsigned file, unsigned other) {
  for (run_number = 16384; !switches_in(run_number + 256, FILES, file);) run_number += 256;
  for (const unsigned long end = run_number + 512; run_number < end; run_number += 8) {
    expect(switches_in(run_number, other, file) == switches_in(run_number, FILES, file), "a restart changes the room");
  }
}

int main(int count, char **arguments) {
  expect(count >= 2 + FILES, "usage: metalraft-deploy-test cuts|pools|refusals V1 V2 V3 LARGE");
  for (unsigned file = 0; file < FILES; file++) load(file, arguments[2 + file]);
  if (strcmp(arguments[1], "cuts") == 0) {
    for (int cuts_all = 0; cuts_all <= 1; cuts_all++) {
      for (run_number = 1; run_cut(cuts_all, (uint32_t)run_number);) run_number++;
    }
    printf("%lu power cuts\n", cuts);
  } else if (strcmp(arguments[1], "pools") == 0) {
    run_pools(V2, LARGE);
    run_pools(LARGE, V2);
    reserve_bytes = 16384;
    expect(switches_in(run_number - reserve_bytes / 2, V2, LARGE), "a reserve does not relieve the pool");
    printf("2 files\n");
  } else {
    run_refusals();
    run_young_log();
    run_flashing();
    run_stalls();
  }
  return 0;
}
