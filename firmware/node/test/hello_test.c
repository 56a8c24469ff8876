/*
 * Hellos. No machine admits a peer that sends none. The cluster's
 * identity reaches every board, and keeps erased boards from bootstrapping the cluster again beside one that has its log. A hello
 * of an earlier term gives no board a second identity. A first start waits for all, and an erased board does not vote.
 */
#include <stdio.h>

#include "cluster.h"
#include "internal.h"
#include "random.h"

#define MEMBERS 3u
/* Heartbeats: twenty election timeouts. */
#define BEATS 200u

static mr_kv stores[CLUSTER_BOARDS + 1];

static uint32_t without_hellos(uint32_t from, uint32_t to, const uint8_t *datagram) {
  const uint8_t *message = datagram + MR_FRAME_HEADER;
  (void)from, (void)to;
  return !mr_rpc_is_rpc(message) || (message[METALRAFT_HEADER_OFFSET_KIND] & ~MR_RPC_RESPONSE) != MR_RPC_HELLO;
}

static metalraft_machine renamed_store(uint32_t id) {
  metalraft_machine machine = mr_kv_machine(&stores[id]);
  machine.name = "another";
  return machine;
}

static void run(void) {
  for (uint32_t beat = 0; beat < BEATS; beat++) {
    cluster_pass();
    cluster_settle();
  }
}

/* The number of boards that come to know of a committed entry. */
static unsigned committing(cluster_machine *machine, cluster_copies *copies) {
  unsigned count = 0;
  cluster_open();
  cluster_run(machine);
  cluster_disturb(copies);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  run();
  for (uint32_t id = 1; id <= MEMBERS; id++) count += cluster_board(id)->core.state->commit > 0;
  cluster_close();
  return count;
}

/* Loses two hellos of three, at random: a fixed pattern could lose the same one in each round. */
static uint32_t with_few_hellos(uint32_t from, uint32_t to, const uint8_t *datagram) {
  static uint64_t random_state = 1;
  return without_hellos(from, to, datagram) || mr_random(&random_state) % 3 == 0;
}

/* The number of boards that have the first leader's identity on flash, one of which was off at the election. */
static unsigned identified(void) {
  unsigned count = 0;
  cluster_open();
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  cluster_settle();
  cluster_switch_off(MEMBERS);
  cluster_disturb(with_few_hellos);
  const uint32_t unfounded = cluster_board(1)->log.origin;
  run();
  const uint32_t founded = cluster_board(1)->log.origin;
  cluster_restart(MEMBERS);
  run();
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    cluster_restart(id);
    count += founded != unfounded && cluster_board(id)->log.origin == founded;
  }
  cluster_close();
  return count;
}

static void erase(uint32_t id) {
  cluster_remove(id);
  cluster_start(id, MEMBERS, CLUSTER_SECTORS);
}

/* Loses all that the last board sends, but for its hellos. */
static uint32_t with_silent_last(uint32_t from, uint32_t to, const uint8_t *datagram) {
  return from != MEMBERS || !without_hellos(from, to, datagram);
}

static void erase_one_by_one(void) {
  cluster_open();
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  run();
  cluster_disturb(with_silent_last);
  for (uint32_t id = 1; id < MEMBERS; id++) erase(id);
  run();
  printf("two erased boards beside the third commit: %u\n", (unsigned)cluster_board(1)->core.state->commit);
  erase(MEMBERS);
  run();
  printf("three erased boards commit: %u\n", (unsigned)cluster_board(1)->core.state->commit);
  cluster_close();
}

static unsigned commit_of(uint32_t id) { return (unsigned)cluster_board(id)->core.state->commit; }

static void start_one_by_one(void) {
  cluster_open();
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    cluster_start(id, MEMBERS, CLUSTER_SECTORS);
    run();
    printf("%lu of three new boards commit: %u\n", (unsigned long)id, commit_of(1));
  }
  cluster_close();
}

/* Whether board 1 is elected with the vote of board 2, which was erased and has `listed` initial members. */
static int is_elected_by_erased(uint32_t members, uint32_t listed) {
  const uint32_t founders = listed == 0 ? members : listed;
  cluster_open();
  for (uint32_t id = 1; id <= members; id++) cluster_start(id, id <= founders ? founders : 0, CLUSTER_SECTORS);
  run();
  if (founders < members) mr_node_add(cluster_board(1), members, "", 1);
  run();
  cluster_remove(2);
  cluster_start(2, listed, CLUSTER_SECTORS);
  cluster_restart(1);
  if (members == MEMBERS) {
    cluster_restart(MEMBERS);
    cluster_settle();
    cluster_switch_off(MEMBERS);
  }
  run();
  const int is_elected = commit_of(1) > 0;
  cluster_close();
  return is_elected;
}

static uint32_t isolated;

/* Also loses the hellos that would show a final identity. */
static uint32_t without_final_hellos(uint32_t from, uint32_t to, const uint8_t *datagram) {
  if (from == isolated || to == isolated) return 0;
  return !mr_origin_is_final(cluster_board(from)->log.origin) || without_hellos(from, to, datagram);
}

/* Board 2 is elected in place of board 1, and then the network heals. Returns the number of boards with the final identity of board 1. */
static unsigned identified_after_failover(void) {
  unsigned count = 0;
  const uint32_t origin = cluster_board(1)->log.origin;
  if (!mr_origin_is_final(origin)) cluster_give_up("board 1 has no final identity");
  const uint64_t term = cluster_board(1)->core.state->term;
  isolated = 1;
  run();
  if (cluster_board(2)->core.state->last_term <= term) cluster_give_up("board 2 was not elected");
  cluster_disturb(NULL);
  run();
  for (uint32_t id = 1; id <= MEMBERS; id++) count += ((cluster_board(id)->log.origin ^ origin) & ~MR_ORIGIN_IDS) == 0;
  cluster_close();
  return count;
}

/* Board 3 misses the bootstrap, and remembers the tentative identity that board 2 had before it. */
static unsigned identified_despite_old_tentative(void) {
  cluster_open();
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  mr_hello_send(cluster_board(2), 3);
  cluster_settle();
  isolated = 3;
  cluster_disturb(without_final_hellos);
  run();
  return identified_after_failover();
}

/* Board 1 draws the identity of an upgraded cluster. The others remember that it had none. */
static unsigned identified_despite_old_lack(void) {
  cluster_open();
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  run();
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    cluster_restart(id);
    mr_flash_log_set_origin(&cluster_board(id)->log, 0);
  }
  isolated = 0;
  cluster_disturb(without_final_hellos);
  run();
  return identified_after_failover();
}

int main(void) {
  printf("the store without hellos: %u\n", committing(NULL, without_hellos));
  printf("another machine without hellos: %u\n", committing(renamed_store, without_hellos));
  printf("another machine with hellos: %u\n", committing(renamed_store, NULL));
  printf("boards with the identity: %u\n", identified());
  erase_one_by_one();
  start_one_by_one();
  printf("an erased board of three votes: %d\n", is_elected_by_erased(MEMBERS, MEMBERS));
  printf("an erased board without a list votes: %d\n", is_elected_by_erased(MEMBERS, 0));
  printf("an erased board with an outdated list votes: %d\n", is_elected_by_erased(MEMBERS, 2));
  printf("an erased board of two votes: %d\n", is_elected_by_erased(2, 2));
  printf("boards with the identity after an old hello with a tentative one: %u\n", identified_despite_old_tentative());
  printf("boards with the identity after an old hello with none: %u\n", identified_despite_old_lack());
  return 0;
}
