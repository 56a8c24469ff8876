/*
 * Commands on any board, while datagrams are lost and duplicated, boards are cut off and restart. The machine counts how often it
 * has applied each command: once if that was DONE, never if it was NOT_DONE, at most once if it was UNKNOWN.
 */
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "cluster.h"
#include "random.h"

#define MEMBERS 3u
#define COMMANDS 1500u
#define SEEDS 6u
/* Heartbeats in which all that is in flight has completed, and all boards have caught up. */
#define SETTLE_BEATS 150u

typedef struct tally {
  uint8_t applied[COMMANDS];
} tally;

static tally tallies[CLUSTER_BOARDS + 1];
/* 0 while it is in flight, or else the outcome and 1. */
static uint8_t outcomes[COMMANDS];
static uint64_t random_state;
static uint32_t isolated;

static uint32_t below(uint32_t count) { return mr_random(&random_state) % count; }

static int32_t start(void *context) {
  memset(context, 0, sizeof(tally));
  return 0;
}

static int32_t apply(void *context, uint64_t index, const uint8_t *command, uint32_t length, metalraft_buffer *result) {
  (void)index;
  ((tally *)context)->applied[mr_get_u32(command)]++;
  memcpy(result->bytes, command, length);
  result->length = length;
  return 0;
}

static int32_t query(void *context, const uint8_t *input, uint32_t length, metalraft_buffer *result) {
  (void)context, (void)input, (void)length, (void)result;
  return 0;
}

static void snapshot(void *context, metalraft_writer *writer) { writer->write(writer, context, sizeof(tally)); }

static int32_t restore(void *context, metalraft_reader *reader) { return reader->read(reader, context, sizeof(tally)); }

static metalraft_machine machine_of(uint32_t id) {
  return (metalraft_machine){.name = "tally",
                             .max_snapshot_bytes = sizeof(tally),
                             .context = &tallies[id],
                             .start = start,
                             .apply = apply,
                             .query = query,
                             .snapshot = snapshot,
                             .restore = restore};
}

static uint32_t copies(uint32_t from, uint32_t to, const uint8_t *bytes) {
  const uint32_t drawn = below(100);
  (void)bytes;
  if (from == isolated || to == isolated || drawn < 15) return 0;
  return drawn < 25 ? 2 : 1;
}

/* A board may be cut off from the start, and says so. */
static void log_unexpected(uint32_t id, const char *line) {
  if (strstr(line, "it waits for that cluster's leader") == NULL) fprintf(stderr, "board %lu: %s\n", (unsigned long)id, line);
}

static void done(void *context, const mr_completion *completion) {
  uint8_t *outcome = context;
  if (*outcome != 0) cluster_give_up("a command has completed twice");
  *outcome = (uint8_t)(completion->outcome + 1);
  if (completion->outcome != METALRAFT_DONE) return;
  if (completion->length != 4 || mr_get_u32(completion->result) != (uint32_t)(outcome - outcomes)) {
    cluster_give_up("a command has got the result of another");
  }
}

static void submit(uint32_t number) {
  uint8_t command[4];
  mr_put_u32(command, number);
  const int32_t status = mr_node_submit(cluster_board(1 + below(MEMBERS)), command, sizeof command, done, &outcomes[number]);
  if (status != METALRAFT_STATUS_OK) outcomes[number] = METALRAFT_NOT_DONE + 1;
}

static void run(uint64_t seed, uint32_t totals[3]) {
  random_state = seed * UINT64_C(0x9e3779b97f4a7c15);
  isolated = 0;
  memset(outcomes, 0, sizeof outcomes);
  cluster_open();
  cluster_run(machine_of);
  cluster_disturb(copies);
  cluster_log_to(log_unexpected);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  for (uint32_t number = 0; number < COMMANDS; number++) {
    submit(number);
    /* Single ticks leave requests and responses in flight when a fault comes. */
    for (uint32_t ticks = below(4); ticks > 0; ticks--) cluster_tick(1 + below(MEMBERS));
    if (below(40) == 0) isolated = below(2) * (1 + below(MEMBERS));
    if (below(60) == 0) cluster_restart(1 + below(MEMBERS));
    if (below(3) == 0) cluster_settle();
    cluster_pass();
  }
  cluster_disturb(NULL);
  for (uint32_t beat = 0; beat < SETTLE_BEATS; beat++) {
    cluster_pass();
    cluster_settle();
  }
  for (uint32_t number = 0; number < COMMANDS; number++) {
    const uint32_t applied = tallies[1].applied[number];
    if (outcomes[number] == 0) cluster_give_up("a command has not completed");
    if (applied != tallies[2].applied[number] || applied != tallies[3].applied[number]) cluster_give_up("the boards differ");
    if (applied > 1) cluster_give_up("a command was applied twice");
    if (outcomes[number] == METALRAFT_DONE + 1 && applied == 0) cluster_give_up("a command that was done is lost");
    if (outcomes[number] == METALRAFT_NOT_DONE + 1 && applied == 1) cluster_give_up("a command that was not done was applied");
    totals[outcomes[number] - 1]++;
  }
  cluster_close();
}

int main(void) {
  uint32_t totals[3] = {0};
  for (uint64_t seed = 1; seed <= SEEDS; seed++) run(seed, totals);
  printf("%lu done, %lu not done, %lu unknown\n", (unsigned long)totals[METALRAFT_DONE],
         (unsigned long)totals[METALRAFT_NOT_DONE], (unsigned long)totals[METALRAFT_UNKNOWN]);
  return 0;
}
