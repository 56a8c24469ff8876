/* Peers whose hellos never arrive, as those of older firmware: the key-value store admits them, and no other machine does. */
#include <stdio.h>

#include "cluster.h"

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

/* The number of boards that come to know of a committed entry. */
static unsigned committing(cluster_machine *machine, cluster_copies *copies) {
  unsigned count = 0;
  cluster_open();
  cluster_run(machine);
  cluster_disturb(copies);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_start(id, MEMBERS, CLUSTER_SECTORS);
  for (uint32_t beat = 0; beat < BEATS; beat++) {
    cluster_pass();
    cluster_settle();
  }
  for (uint32_t id = 1; id <= MEMBERS; id++) count += cluster_board(id)->core.state->commit > 0;
  cluster_close();
  return count;
}

int main(void) {
  printf("the store without hellos: %u\n", committing(NULL, without_hellos));
  printf("another machine without hellos: %u\n", committing(renamed_store, without_hellos));
  printf("another machine with hellos: %u\n", committing(renamed_store, NULL));
  return 0;
}
