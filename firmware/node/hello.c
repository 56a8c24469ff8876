/*
 * Hellos: before two nodes exchange Raft's messages, they compare their machines and the origins of their clusters. The cluster's
 * id alone proves nothing, because people choose it, and mostly choose 1.
 *
 * A node that is added takes the origin (origin.c) of the first member that reaches it. Servers have none, which matches any.
 *
 * Members with older firmware send no hello, and all run the key-value store. So a node with the store sends its messages right after
 * its hello, and admits a peer that keeps sending messages but never responds to one.
 */
#include <string.h>

#include "internal.h"

#define HELLO_BYTES (4u + METALRAFT_SHA256_BYTES)
/* Messages without a hello after which a peer counts as an older one. A newer peer would have had to lose the hello that
 * goes with each of them, and its response to each of this node's. */
#define LEGACY_AFTER 4u

static int runs_store(const mr_node *node) { return strcmp(node->options.machine->name, METALRAFT_STORE_NAME) == 0; }

/* A peer's entry. A new one takes a free slot, or that of a node that is no member. */
static mr_hello *entry_of(mr_node *node, uint32_t peer) {
  mr_hello *spare = &node->hellos[peer % MR_NODE_PEERS];
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) {
    if (node->hellos[i].id == peer) return &node->hellos[i];
  }
  for (unsigned i = 0; i < MR_NODE_PEERS && spare->id != 0; i++) {
    if (node->hellos[i].id == 0 || mr_node_member(node, spare->id) != NULL) spare = &node->hellos[i];
  }
  *spare = (mr_hello){.id = peer};
  return spare;
}

static void send_hello(mr_node *node, mr_rpc rpc) {
  uint8_t payload[HELLO_BYTES];
  mr_put_u32(payload, node->log.origin);
  memcpy(payload + 4, node->machine_sha256, METALRAFT_SHA256_BYTES);
  rpc.payload = payload;
  rpc.length = sizeof payload;
  mr_wire_send_rpc(node, &rpc);
}

void mr_hello_send(mr_node *node, uint32_t peer) { send_hello(node, (mr_rpc){.kind = MR_RPC_HELLO, .peer = peer}); }

/* Whether a peer whose hello is known belongs here. Logs once why not. */
static int matches(mr_node *node, mr_hello *hello) {
  if (hello->has_same_machine && mr_origins_match(node->log.origin, hello->origin)) return 1;
  if (hello->is_reported) return 0;
  hello->is_reported = 1;
  if (hello->has_same_machine) {
    const int has_same_ids = ((node->log.origin ^ hello->origin) & MR_ORIGIN_IDS) == 0;
    mr_node_log(node, "node %lu is refused: it was founded %s this node. Erase the log of the one that does not belong here",
                (unsigned long)hello->id, has_same_ids ? "apart from" : "with other members than");
  } else {
    mr_node_log(node, "node %lu is refused: it runs another machine than this node's, \"%s\"", (unsigned long)hello->id,
                node->options.machine->name);
  }
  return 0;
}

void mr_hello_receive(mr_node *node, const mr_rpc *rpc) {
  if (rpc->length < HELLO_BYTES) return;
  mr_hello *hello = entry_of(node, rpc->peer);
  hello->is_known = 1;
  hello->origin = mr_get_u32(rpc->payload);
  hello->has_same_machine = memcmp(rpc->payload + 4, node->machine_sha256, METALRAFT_SHA256_BYTES) == 0;
  if (matches(node, hello)) hello->is_reported = 0;
  if (!rpc->is_response) send_hello(node, mr_wire_response(node, rpc, METALRAFT_STATUS_OK));
}

int mr_hello_may_send(mr_node *node, uint32_t peer) {
  mr_hello *hello = entry_of(node, peer);
  const int is_admitted = hello->is_known && matches(node, hello);
  /* A leader's hello goes with each message until the board's response shows the identity. */
  const int lacks_identity = node->core.state->role == METALRAFT_ROLE_LEADER && mr_origin_is_drawn(node->log.origin) &&
                             hello->origin != 0 && !mr_origin_is_drawn(hello->origin);
  if (!is_admitted || lacks_identity) mr_hello_send(node, peer);
  return is_admitted || (!hello->is_known && runs_store(node));
}

int mr_hello_admits(mr_node *node, uint32_t peer, mr_traffic traffic) {
  mr_hello *hello = entry_of(node, peer);
  if (!hello->is_known && runs_store(node) && traffic != MR_TRAFFIC_JOIN) {
    /* A board sends requests only to a leader whose messages it has taken, so this one is a server's. */
    if (traffic == MR_TRAFFIC_REQUEST) return 1;
    if (hello->dropped++ == LEGACY_AFTER) *hello = (mr_hello){.id = peer, .is_known = 1, .has_same_machine = 1};
  }
  if (hello->is_known && matches(node, hello)) {
    const int is_new = node->log.origin == 0 && node->core.state->members == 0 && node->log.state.last == 0;
    if (traffic == MR_TRAFFIC_RAFT && is_new) mr_origin_store(node, hello->origin);
    return node->running;
  }
  if (hello->is_known) mr_wire_drop(node, "of a node that is refused");
  mr_hello_send(node, peer);
  return 0;
}

int mr_hello_has_other_machine(mr_node *node, uint32_t peer) {
  const mr_hello *hello = entry_of(node, peer);
  return hello->is_known && !hello->has_same_machine;
}
