/*
 * Hellos: before two nodes exchange Raft's messages, they compare their machines and the origins of their clusters. The cluster's
 * id alone proves nothing, because people choose it, and mostly choose 1. A node takes no message from a peer whose hello it lacks.
 */
#include <string.h>

#include "internal.h"

/* The origin and the machine's digest. More follows if the sender keeps an identity. */
#define HELLO_BYTES (4u + METALRAFT_SHA256_BYTES)
#define AT_TIMES (HELLO_BYTES + 1u)
#define AT_NEXT (AT_TIMES + MR_CLOCK_BYTES)
#define AT_FILES (AT_NEXT + METALRAFT_SHA256_BYTES)
#define AFTER_FILES (AT_FILES + MR_FILES_BYTES)
/* A peer's room is kept in these units, up to 1 MiB. In larger logs, the number of entries makes a snapshot due. */
#define ROOM_UNIT 16u
/* One of so many messages has a hello: to a peer that lacks the next machine, in case it has been flashed; and from a leader, for the time. */
#define REFRESH_INTERVAL 16u
/* Messages without a response after which a hello goes with each: another node may have taken the peer's address. */
#define SILENT_AFTER 8u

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
  uint8_t payload[MR_HELLO_BYTES];
  mr_put_u32(payload, node->log.origin);
  memcpy(payload + 4, node->machine_sha256, METALRAFT_SHA256_BYTES);
  payload[HELLO_BYTES] = MR_HELLO_KEEPS_IDENTITY | MR_HELLO_ENDS_WITH_ROOM | mr_clock_show(node, payload + AT_TIMES);
  if (mr_origin_is_one_of_two(node)) payload[HELLO_BYTES] |= MR_HELLO_IS_ONE_OF_TWO;
  memcpy(payload + AT_NEXT, node->upgrade.next_sha256, METALRAFT_SHA256_BYTES);
  rpc.term = node->core.state->term;
  rpc.payload = payload;
  rpc.length = node->upgrade.has_next ? AT_FILES : node->options.machine->extension != NULL ? AT_NEXT : AT_TIMES;
  if (mr_version_is_deployable(node)) {
    mr_needs_show(node, payload + AT_FILES);
    rpc.length = AFTER_FILES;
  }
  mr_put_u32(payload + rpc.length, node->log.entry_limit);
  rpc.length += MR_ROOM_BYTES;
  mr_wire_send_rpc(node, &rpc);
}

void mr_hello_send(mr_node *node, uint32_t peer) { send_hello(node, (mr_rpc){.kind = MR_RPC_HELLO, .peer = peer}); }

/* Whether a peer whose hello is known belongs here. Logs once why not. */
static int matches(mr_node *node, mr_hello *hello) {
  if (hello->has_same_machine && mr_origins_match(node->log.origin, hello->origin)) return 1;
  if (hello->is_reported) return 0;
  hello->is_reported = 1;
  if (hello->has_same_machine) {
    const int has_same_ids = mr_origins_have_same_ids(node->log.origin, hello->origin);
    mr_node_log(node,
                "node %lu is refused: it was created %s this node. Erase the log of the one that does not belong here",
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
  hello->kind = rpc->length > HELLO_BYTES ? MR_PEER_KEEPS_IDENTITY : MR_PEER_KEEPS_NONE;
  hello->origin = mr_get_u32(rpc->payload);
  if (hello->kind == MR_PEER_KEEPS_NONE && !mr_origin_is_final(hello->origin)) hello->origin &= MR_ORIGIN_IDS;
  hello->term = (uint32_t)rpc->term;
  hello->is_one_of_two = rpc->length > HELLO_BYTES && (rpc->payload[HELLO_BYTES] & MR_HELLO_IS_ONE_OF_TWO);
  const int has_room = rpc->length >= AT_TIMES + MR_ROOM_BYTES && (rpc->payload[HELLO_BYTES] & MR_HELLO_ENDS_WITH_ROOM);
  const uint32_t room = has_room ? mr_get_u32(rpc->payload + rpc->length - MR_ROOM_BYTES) / ROOM_UNIT : UINT16_MAX;
  hello->room = (uint16_t)(room < UINT16_MAX ? room : UINT16_MAX);
  mr_version_compare(node, rpc->payload + 4, rpc->length >= AT_FILES ? rpc->payload + AT_NEXT : NULL, hello);
  /* A refusal that ends by itself is not logged. */
  if (rpc->length >= AFTER_FILES && mr_needs_receive(node, hello, rpc->payload + AT_FILES)) hello->is_reported = 1;
  if (matches(node, hello)) {
    hello->is_reported = 0;
    if (rpc->length >= AT_NEXT) mr_clock_receive(node, hello, rpc->payload + AT_TIMES, rpc->payload[HELLO_BYTES]);
  }
  if (!rpc->is_response) send_hello(node, mr_wire_response(node, rpc, METALRAFT_STATUS_OK));
}

/* Counts a message to an admitted peer, and returns whether a hello goes with it. */
static int is_hello_due(const mr_node *node, mr_hello *hello) {
  if (hello->sent >= SILENT_AFTER || mr_clock_awaits_leader(node)) return 1;
  const int is_awaited = node->upgrade.has_next && !hello->has_next_machine;
  const int is_time_source = mr_machine_status(node)->is_typed && node->core.state->role == METALRAFT_ROLE_LEADER;
  if ((is_awaited || is_time_source) && ++hello->sent_to_refresh % REFRESH_INTERVAL == 0) return 1;
  hello->sent++;
  return hello->kind == MR_PEER_KEEPS_IDENTITY && !mr_origin_is_shared(node, hello);
}

int mr_hello_may_send(mr_node *node, uint32_t peer) {
  mr_hello *hello = entry_of(node, peer);
  const int is_admitted = hello->kind != MR_PEER_UNKNOWN && matches(node, hello);
  if (!is_admitted || is_hello_due(node, hello)) mr_hello_send(node, peer);
  /* The store has no versions, so the peer's verdict on this hello is the one that this node would reach. */
  return is_admitted || (hello->kind == MR_PEER_UNKNOWN && runs_store(node));
}

/* Asks a peer for its hello in place of taking its message. Returns 0. */
static int drop(mr_node *node, const mr_hello *hello, int is_refused) {
  if (is_refused) mr_wire_drop(node, "of a node that is refused");
  mr_hello_send(node, hello->id);
  return 0;
}

int mr_hello_admits_message(mr_node *node, const uint8_t *message, uint32_t length) {
  mr_hello *hello = entry_of(node, mr_get_u32(message + METALRAFT_HEADER_OFFSET_FROM));
  const int is_known = hello->kind != MR_PEER_UNKNOWN;
  if (is_known && !matches(node, hello)) return drop(node, hello, 1);
  hello->sent = 0;
  return is_known && mr_origin_admits(node, hello, message, length) ? node->running : drop(node, hello, 0);
}

int mr_hello_admits_rpc(mr_node *node, const mr_rpc *rpc) {
  mr_hello *hello = entry_of(node, rpc->peer);
  const int is_known = hello->kind != MR_PEER_UNKNOWN;
  return (is_known && matches(node, hello)) || drop(node, hello, is_known);
}

int mr_hello_has_other_machine(mr_node *node, uint32_t peer) {
  const mr_hello *hello = entry_of(node, peer);
  return hello->kind != MR_PEER_UNKNOWN && !hello->has_same_machine;
}

int mr_hello_has_next_machine(mr_node *node, uint32_t peer) { return entry_of(node, peer)->has_next_machine; }

uint32_t mr_hello_version(mr_node *node, uint32_t peer) { return entry_of(node, peer)->version; }

uint32_t mr_hello_room(const mr_node *node, uint32_t peer) {
  const mr_hello *hello = mr_node_hello(node, peer);
  return hello == NULL ? 0 : hello->room * ROOM_UNIT;
}
