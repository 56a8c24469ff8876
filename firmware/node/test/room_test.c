/*
 * Logs of different sizes. A power cut makes all boards forget what is committed, so a lagging board must hold all that
 * its leader has after its snapshot. Boards with logs of one size must not pay for that with more snapshots.
 */
#include <stdio.h>

#include "cluster.h"

enum { LEADER = 1, OTHER = 2, LAGGING = 3, MEMBERS = 3 };

#define SMALL_SECTORS 14u
/* So many values overfill the small log, and fill less than half of a large one. */
#define VALUES 100u
#define VALUE_BYTES 400u
/* Heartbeats: ten election timeouts. */
#define BEATS 100u

static const char key[] = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";

static void run(void) {
  for (uint32_t beat = 0; beat < BEATS; beat++) {
    cluster_pass();
    cluster_settle();
  }
}

static void restart_up_to(uint32_t last) {
  for (uint32_t id = 1; id <= last; id++) cluster_restart(id);
  run();
}

static void done(void *context, const mr_completion *completion) {
  if (completion->outcome != METALRAFT_DONE) cluster_give_up("a command was not applied");
  ++*(uint32_t *)context;
}

static void write_values(void) {
  static const uint8_t value[VALUE_BYTES];
  uint8_t command[2 * VALUE_BYTES];
  const uint32_t length = mr_kv_encode_put(command, sizeof command, "key", value, sizeof value);
  for (uint32_t written = 0, applied = 0; written < VALUES; written++) {
    mr_node_submit(cluster_board(LEADER), command, length, done, &applied);
    cluster_settle();
    if (applied == written) cluster_give_up("a command is refused");
  }
}

/* Whether the leader and the small board commit without the third, after the small one has missed all values. */
static int survives_power_cut(int is_room_known) {
  cluster_open();
  cluster_start(LEADER, MEMBERS, CLUSTER_SECTORS);
  cluster_start(OTHER, MEMBERS, CLUSTER_SECTORS);
  cluster_start(LAGGING, MEMBERS, SMALL_SECTORS);
  run();
  cluster_switch_off(LAGGING);
  if (!is_room_known) restart_up_to(OTHER);
  write_values();
  cluster_switch_off(OTHER);
  cluster_restart(LEADER);
  cluster_restart(LAGGING);
  run();
  const int has_committed = cluster_board(LAGGING)->core.state->applied == cluster_board(LEADER)->core.state->last;
  cluster_close();
  return has_committed;
}

/* The most snapshots that a board takes among boards of its own size. A learner, if any, is never on. */
static unsigned snapshots_among_equals(const char *keys, int has_learner) {
  uint64_t most = 0;
  cluster_open();
  cluster_aead(keys);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  run();
  if (has_learner && mr_node_add(cluster_board(LEADER), MEMBERS + 1, "", 0) != METALRAFT_STATUS_OK)
    cluster_give_up("the learner is not added");
  write_values();
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    if (cluster_board(id)->counts.snapshots > most) most = cluster_board(id)->counts.snapshots;
  }
  cluster_close();
  return (unsigned)most;
}

int main(void) {
  printf("a small board that has lagged commits: %d\n", survives_power_cut(1));
  printf("a small board whose room is not known commits: %d\n", survives_power_cut(0));
  printf("snapshots among equals: %u\n", snapshots_among_equals(NULL, 0));
  printf("snapshots among equals with a key: %u\n", snapshots_among_equals(key, 0));
  printf("snapshots among equals with an absent learner: %u\n", snapshots_among_equals(NULL, 1));
  return 0;
}
