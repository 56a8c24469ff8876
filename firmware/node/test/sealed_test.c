/*
 * A cluster with a key, and an outsider who has recorded all that its boards ever sent: of 100,000 datagrams that were
 * forged, changed, cut, repeated, outdated or not sealed at all, none reaches a board's core, and the boards go on.
 */
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "cluster.h"
#include "random.h"

#define MEMBERS 3u
#define FORGERIES 100000u
#define MAX_RECORDED 512u
/* Heartbeats until what has to come has come: a bound. */
#define TIMEOUT 100u
#define CLUSTER 7u

static const char key[] = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";

typedef struct recorded {
  uint32_t to;
  uint32_t length;
  uint8_t bytes[MR_AEAD_BYTES + MR_NODE_MESSAGE];
} recorded;

static recorded records[MAX_RECORDED];
static uint32_t record_count;
static uint64_t random_state = 11;

static void record(uint32_t to, const uint8_t *bytes, uint32_t length) {
  if (!mr_aead_is_sealed(bytes, length)) cluster_give_up("a board sends what is not sealed");
  if (record_count == MAX_RECORDED) return;
  recorded *one = &records[record_count++];
  one->to = to;
  one->length = length;
  memcpy(one->bytes, bytes, length);
}

static mr_node *leader(void) {
  for (uint32_t beats = 0; beats < TIMEOUT; beats++) {
    for (uint32_t id = 1; id <= MEMBERS; id++) {
      if (cluster_board(id)->core.state->role == METALRAFT_ROLE_LEADER) return cluster_board(id);
    }
    cluster_pass();
    cluster_settle();
  }
  cluster_give_up("nobody leads");
  return NULL;
}

static void done(void *context, const mr_completion *completion) {
  *(int *)context = completion->outcome == METALRAFT_DONE && completion->code == MR_KV_APPLIED;
}

/* Proposes a command; it has to be applied everywhere. */
static void commit(const char *name) {
  uint8_t command[64];
  int is_done = 0;
  const uint32_t length = mr_kv_encode_put(command, sizeof command, name, (const uint8_t *)"value", 5);
  if (mr_node_submit(leader(), command, length, done, &is_done) != METALRAFT_STATUS_OK) cluster_give_up("refused");
  for (uint32_t beats = 0; beats < TIMEOUT; beats++) {
    uint32_t have = 0;
    cluster_settle();
    for (uint32_t id = 1; id <= MEMBERS; id++) {
      const uint8_t *value;
      uint32_t bytes;
      uint64_t index;
      have += mr_kv_get(cluster_store(id), (const uint8_t *)name, (uint32_t)strlen(name), &value, &bytes, &index) != 0;
    }
    if (is_done && have == MEMBERS) return;
    cluster_pass();
  }
  cluster_give_up("a command does not get through");
}

/* A message as any node could send it to a cluster without a key. */
static uint32_t make_plain(uint32_t to, uint8_t *into, uint32_t capacity) {
  uint8_t message[METALRAFT_HEADER_SIZE] = {0};
  mr_put_u32(message + METALRAFT_HEADER_OFFSET_FROM, to % MEMBERS + 1);
  mr_put_u32(message + METALRAFT_HEADER_OFFSET_TO, to);
  mr_put_u64(message + METALRAFT_HEADER_OFFSET_CLUSTER, CLUSTER);
  return mr_frame_wrap(into, capacity, message, sizeof message);
}

static void throw_in_one(uint32_t number) {
  recorded one = records[mr_random(&random_state) % record_count];
  const uint32_t at = mr_random(&random_state) % one.length;
  switch (number % 5) {
    case 1:
      one.bytes[at] ^= (uint8_t)(1u << mr_random(&random_state) % 8);
      break;
    case 2:
      one.length = at;
      break;
    case 3:
      for (uint32_t i = at; i < one.length; i++) one.bytes[i] = (uint8_t)mr_random(&random_state);
      break;
    case 4:
      one.length = make_plain(one.to, one.bytes, sizeof one.bytes);
      break;
    default:
      break;
  }
  /* An empty datagram is as none. */
  if (one.length > 0) cluster_throw_in(one.to, one.bytes, one.length);
}

static uint64_t received(void) {
  uint64_t sum = 0;
  for (uint32_t id = 1; id <= MEMBERS; id++) sum += cluster_board(id)->counts.messages_in;
  return sum;
}

int main(void) {
  cluster_open();
  cluster_aead(key);
  cluster_listen(record);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  cluster_settle();
  commit("first");
  cluster_restart(leader()->options.plan.id);
  commit("second");
  commit("third");

  cluster_settle();
  const uint64_t before = received();
  uint64_t dropped = 0;
  for (uint32_t number = 0; number < FORGERIES;) {
    for (uint32_t i = 0; i < MR_NODE_DATAGRAMS && number < FORGERIES; i++) throw_in_one(number++);
    for (uint32_t id = 1; id <= MEMBERS; id++) cluster_tick(id);
  }
  if (received() != before) cluster_give_up("a stranger's datagram reached a core");
  for (uint32_t id = 1; id <= MEMBERS; id++) dropped += cluster_board(id)->counts.dropped;
  cluster_listen(NULL);
  commit("fourth");
  printf("%u datagrams of a stranger, none taken; %u recorded, %s\n", FORGERIES, record_count,
         dropped > FORGERIES / 2 ? "most dropped" : "few dropped");
  cluster_close();
  return 0;
}
