/*
 * Boards with a key get new addresses, also each other's, while they run or while they are off. They find each other over a network
 * that loses and doubles datagrams. A stranger replays their datagrams, also those that never arrived, and redirects nothing.
 */
#include <stdio.h>
#include <string.h>

#include "cluster.h"
#include "random.h"

#define MEMBERS 3u
#define SEEDS 20u
#define MOVES 4u
#define ADDRESSES 6u
/* Heartbeats for the boards to find each other: a minute. */
#define TIMEOUT 600u
#define MAX_RECORDED 256u

static const char key[] = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";

static struct {
  uint32_t to;
  uint32_t length;
  uint8_t bytes[MR_AEAD_BYTES + MR_NODE_MESSAGE];
} records[MAX_RECORDED];
static uint32_t record_count;
static uint64_t random_state;

static uint32_t below(uint32_t count) { return mr_random(&random_state) % count; }

static void record(uint32_t to, const uint8_t *bytes, uint32_t length) {
  const uint32_t slot = record_count++ % MAX_RECORDED;
  records[slot].to = to;
  records[slot].length = length;
  memcpy(records[slot].bytes, bytes, length);
}

static uint32_t copies(uint32_t from, uint32_t to, const uint8_t *bytes) {
  const uint32_t drawn = below(10);
  (void)from, (void)to, (void)bytes;
  return drawn == 0 ? 0 : drawn == 1 ? 2 : 1;
}

static void ignore(uint32_t id, const char *line) { (void)id, (void)line; }

static void done(void *context, const mr_completion *completion) { *(int *)context = completion->outcome == METALRAFT_DONE ? 1 : -1; }

static void pass(uint32_t beats) {
  for (; beats > 0; beats--) {
    cluster_pass();
    cluster_settle();
  }
}

/* A linearizable read needs both directions between this board and a leader, and a majority behind that. */
static void read_on(uint32_t id) {
  int outcome = -1;
  for (uint32_t beat = 0; outcome != 1; beat++) {
    if (beat == TIMEOUT) cluster_give_up("the boards do not find each other");
    if (outcome == -1) {
      outcome = 0;
      if (mr_node_read(cluster_board(id), METALRAFT_READ_KIND_INDEX, done, &outcome) != METALRAFT_STATUS_OK) {
        cluster_give_up("a read does not wait for a leader");
      }
    }
    pass(1);
  }
}

static void replay(void) {
  cluster_listen(NULL);
  /* Within the two seconds for which a challenge is open, a copy of the response is a relay, and as good as the original. */
  pass(21);
  for (uint32_t i = 0; i < record_count && i < MAX_RECORDED; i++) {
    const uint32_t to = records[i].to;
    if (to > MEMBERS) continue;
    cluster_throw_in(to, records[i].bytes, records[i].length);
    cluster_settle();
    for (uint32_t peer = 1; peer <= MEMBERS; peer++) {
      if (cluster_route(to, peer) == 0) cluster_give_up("a replayed datagram has redirected a board");
    }
  }
  cluster_listen(record);
}

static void run(uint64_t seed) {
  random_state = seed * UINT64_C(0x9e3779b97f4a7c15);
  record_count = 0;
  cluster_open();
  cluster_aead(key);
  cluster_draw_from(&random_state);
  cluster_disturb(copies);
  cluster_log_to(ignore);
  cluster_listen(record);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  for (uint32_t id = 1; id <= MEMBERS; id++) read_on(id);
  for (uint32_t move = 0; move < MOVES; move++) {
    const uint32_t shift = below(ADDRESSES);
    for (uint32_t id = 1; id <= MEMBERS; id++) cluster_move(id, 1 + (id + shift) % ADDRESSES);
    for (uint32_t id = 1; id <= MEMBERS; id++) {
      if (below(2) == 0) cluster_restart(id);
    }
    for (uint32_t id = 1; id <= MEMBERS; id++) read_on(id);
    replay();
  }
  cluster_close();
}

int main(void) {
  for (uint64_t seed = 1; seed <= SEEDS; seed++) run(seed);
  printf("%u changes of addresses\n", SEEDS * MOVES);
  return 0;
}
