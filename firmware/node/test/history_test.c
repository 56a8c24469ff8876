/* Boards 1 and 2 get older copies of their flash. Board 3 has a snapshot of the history that they have lost, and is asked for a read. */
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "cluster.h"

enum { AHEAD = 3, MEMBERS = 3, FLASH_BYTES = 4096 * CLUSTER_SECTORS };

static unsigned reads;

static void ignore(void *context, const mr_completion *completion) { (void)context, (void)completion; }

static void count_read(void *context, const mr_completion *completion) {
  (void)context;
  reads += completion->outcome == METALRAFT_DONE;
}

static const metalraft_node *state_of(uint32_t id) { return cluster_board(id)->core.state; }

static uint8_t *flash_of(uint32_t id) { return ((nor_model *)cluster_board(id)->platform->flash->context)->cells; }

static void run(uint32_t beats) {
  for (; beats > 0; beats--) {
    cluster_pass();
    cluster_settle();
  }
}

static void put(void) {
  uint8_t command[32] = {0};
  mr_node_submit(cluster_board(1), command, mr_kv_encode_put(command, sizeof command, "key", command, 0), ignore, NULL);
  cluster_settle();
}

static void restart_others(void) {
  for (uint32_t id = 1; id < AHEAD; id++) cluster_restart(id);
  run(30);
}

static void open_cluster(void) {
  cluster_open();
  cluster_allow_failure(AHEAD);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  run(30);
}

/* Sends board 3 a heartbeat of its leader with another term for a committed entry, and the same one from board 2. */
static void contradict_once(uint32_t to, const uint8_t *bytes, uint32_t length) {
  uint8_t message[METALRAFT_HEADER_SIZE + METALRAFT_APPEND_SIZE], datagram[MR_NODE_MESSAGE];
  if (to != AHEAD || length != MR_FRAME_HEADER + sizeof message || mr_rpc_is_rpc(bytes + MR_FRAME_HEADER)) return;
  cluster_listen(NULL);
  memcpy(message, bytes + MR_FRAME_HEADER, sizeof message);
  mr_put_u64(message + METALRAFT_HEADER_SIZE + METALRAFT_APPEND_OFFSET_PREV_TERM, state_of(1)->term - 1);
  for (uint32_t from = 1; from < AHEAD; from++) {
    mr_put_u32(message + METALRAFT_HEADER_OFFSET_FROM, from);
    cluster_throw_in(AHEAD, datagram, mr_frame_wrap(datagram, sizeof datagram, message, sizeof message));
  }
}

static uint32_t without_chunks(uint32_t from, uint32_t to, const uint8_t *datagram) {
  const uint8_t *message = datagram + MR_FRAME_HEADER;
  (void)from, (void)to;
  return mr_rpc_is_rpc(message) || message[METALRAFT_HEADER_OFFSET_KIND] != METALRAFT_MESSAGE_KIND_INSTALL_SNAPSHOT;
}

/* Leaves board 3 off, with its second snapshot. The others go back to their first entry. */
static void lose_history(void) {
  static uint8_t copies[AHEAD][FLASH_BYTES];
  open_cluster();
  for (uint32_t id = 1; id < AHEAD; id++) memcpy(copies[id], flash_of(id), FLASH_BYTES);
  while (cluster_board(AHEAD)->counts.snapshots < 2) put();
  cluster_switch_off(AHEAD);
  for (uint32_t id = 1; id < AHEAD; id++) memcpy(flash_of(id), copies[id], FLASH_BYTES);
  restart_others();
}

static void report(const char *name) {
  mr_node_read(cluster_board(AHEAD), METALRAFT_READ_KIND_INDEX, count_read, NULL);
  run(30);
  const mr_node *board = cluster_board(AHEAD);
  printf("%s: %s, %u reads\n", name, board->running ? "running" : strstr(board->problem, "history") ? "stopped" : board->problem, reads);
  cluster_close();
  reads = 0;
}

int main(void) {
  lose_history();
  cluster_restart(AHEAD);
  report("a shorter log");

  lose_history();
  while (state_of(1)->last <= state_of(AHEAD)->last) put();
  restart_others();
  cluster_restart(AHEAD);
  report("a longer log");

  /* While the chunks are lost, the board gets only heartbeats that fit every log. */
  lose_history();
  while (state_of(1)->snapshot_index == 0) put();
  run(3);
  cluster_restart(AHEAD);
  cluster_disturb(without_chunks);
  mr_node_read(cluster_board(AHEAD), METALRAFT_READ_KIND_INDEX, count_read, NULL);
  run(5);
  cluster_disturb(NULL);
  report("a snapshot");

  open_cluster();
  cluster_restart(AHEAD);
  restart_others();
  cluster_listen(contradict_once);
  while (cluster_board(AHEAD)->counts.refused < 2) run(1);
  report("a stray message");
  return 0;
}
