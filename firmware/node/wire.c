/* The node's datagrams: plain frames, or sealed ones if the cluster has a key. Only this file decides which are sent and taken. */
#include <string.h>

#include "internal.h"

/* ms between two log lines about dropped datagrams. */
#define DROP_LOG_INTERVAL 10000u
#define LARGER(one, other) ((one) > (other) ? (one) : (other))
#define MAX_SMALL_PAYLOAD LARGER(METALRAFT_BOARD_ADDRESS, LARGER(METALRAFT_RESULT_BYTES, MR_HELLO_BYTES))

void mr_wire_send(mr_node *node, uint32_t to, const uint8_t *message, uint32_t length) {
  const mr_platform *platform = node->platform;
  mr_aead *aead = node->options.aead;
  uint32_t bytes;
  if (aead != NULL) {
    if (!node->options.unsealed_too || mr_aead_has_session(aead, to)) mr_routes_sent(node, to);
    bytes = mr_aead_wrap(aead, to, message, length, node->datagram, sizeof node->datagram);
    if (bytes > 0) platform->send(platform->context, to, node->datagram, bytes);
    if (bytes > 0 || !node->options.unsealed_too) return;
  }
  bytes = mr_frame_wrap(node->datagram, sizeof node->datagram, message, length);
  if (bytes > 0) platform->send(platform->context, to, node->datagram, bytes);
}

void mr_wire_send_rpc(mr_node *node, const mr_rpc *rpc) {
  const mr_platform *platform = node->platform;
  uint8_t message[MR_RPC_RESPONSE_BYTES + MAX_SMALL_PAYLOAD];
  if (rpc->length > MAX_SMALL_PAYLOAD) return;
  const uint32_t length = mr_rpc_encode(message, node->options.plan.cluster, node->options.plan.id, rpc);
  if (rpc->length > 0) memcpy(message + length - rpc->length, rpc->payload, rpc->length);
  if (rpc->kind != MR_RPC_DISCOVER) {
    mr_wire_send(node, rpc->peer, message, length);
    return;
  }
  const uint32_t bytes = mr_frame_wrap(node->datagram, sizeof node->datagram, message, length);
  if (rpc->is_response) platform->reply(platform->context, node->datagram, bytes);
  else if (node->join.state != MR_JOIN_CONTACTING) platform->broadcast(platform->context, 0, node->datagram, bytes);
  else platform->send(platform->context, 0, node->datagram, bytes);
}

mr_rpc mr_wire_response(const mr_node *node, const mr_rpc *request, int32_t status) {
  return (mr_rpc){
      .kind = request->kind,
      .is_response = 1,
      .peer = request->peer,
      .term = node->core.state->term,
      .incarnation = request->incarnation,
      .lane = request->lane,
      .number = request->number,
      .status = status,
      .leader = node->core.state->leader,
  };
}

void mr_wire_drop(mr_node *node, const char *reason) {
  node->counts.dropped++;
  node->drop_reason = reason;
}

static const uint8_t *drop(mr_node *node, const char *reason) {
  mr_wire_drop(node, reason);
  return NULL;
}

static const uint8_t *open_sealed(mr_node *node, uint32_t length, uint32_t *message_length, uint32_t *authenticated) {
  const mr_platform *platform = node->platform;
  mr_aead_opened opened;
  const mr_aead_result result = mr_aead_open(node->options.aead, node->datagram, length, &opened);
  if (result == MR_AEAD_REFUSED) return drop(node, "forged, repeated, or sealed with a key that this node does not have");
  if (result == MR_AEAD_UNKNOWN) mr_aead_want(node->options.aead, platform->last_sender(platform->context));
  else if (opened.reply_length > 0) platform->reply(platform->context, opened.reply, opened.reply_length);
  if (opened.proof != MR_AEAD_NO_PROOF) mr_routes_heard(node, &opened);
  if (opened.proof == MR_AEAD_ROUND_TRIP) *authenticated = opened.from;
  if (result != MR_AEAD_MESSAGE) return NULL;
  if (opened.length > node->options.plan.max_message) return drop(node, mr_frame_text(MR_FRAME_OVERSIZED));
  const int is_own = opened.length >= METALRAFT_HEADER_SIZE &&
                     mr_get_u32(opened.message + METALRAFT_HEADER_OFFSET_FROM) == opened.from;
  *message_length = opened.length;
  return is_own ? opened.message : drop(node, "of a node that speaks for another");
}

/* A session needs the peer's id, so the request for that id cannot be sealed. */
static int is_discovery(const uint8_t *message, uint32_t length) {
  return length >= METALRAFT_HEADER_SIZE && mr_rpc_is_rpc(message) &&
         (message[METALRAFT_HEADER_OFFSET_KIND] & ~MR_RPC_RESPONSE) == MR_RPC_DISCOVER;
}

static const uint8_t *open_plain(mr_node *node, uint32_t length, uint32_t *message_length) {
  const uint8_t *message;
  const mr_frame_result result =
      mr_frame_open(node->datagram, length, node->options.plan.max_message, &message, message_length);
  if (result == MR_FRAME_OK && is_discovery(message, *message_length)) return message;
  if (node->options.aead != NULL && !node->options.unsealed_too) return drop(node, "not encrypted, as this cluster's are");
  return result == MR_FRAME_OK ? message : drop(node, mr_frame_text(result));
}

static int is_for_this_node(const mr_node *node, const uint8_t *message, uint32_t length) {
  if (length < METALRAFT_HEADER_SIZE) return 0;
  if (mr_get_u64(message + METALRAFT_HEADER_OFFSET_CLUSTER) != node->options.plan.cluster) return 0;
  const uint32_t to = mr_get_u32(message + METALRAFT_HEADER_OFFSET_TO);
  return to == node->options.plan.id || (to == 0 && is_discovery(message, length));
}

const uint8_t *mr_wire_open(mr_node *node, uint32_t length, uint32_t *message_length, uint32_t *authenticated) {
  const int is_sealed = mr_aead_is_sealed(node->datagram, length);
  if (is_sealed && node->options.aead == NULL) {
    return drop(node, "encrypted, and this node has no key: give all members the same");
  }
  const uint8_t *message = is_sealed ? open_sealed(node, length, message_length, authenticated) : open_plain(node, length, message_length);
  if (message == NULL) return NULL;
  if (!is_for_this_node(node, message, *message_length)) {
    return drop(node, "of another cluster, or for another node: if addresses have changed, set `members`");
  }
  if (!is_discovery(message, *message_length)) {
    node->platform->note_sender(node->platform->context, mr_get_u32(message + METALRAFT_HEADER_OFFSET_FROM));
  }
  return message;
}

static void log_drops(mr_node *node, uint64_t now) {
  const uint64_t total = node->counts.dropped;
  if (total == node->drops_logged || (node->drops_logged != 0 && now - node->drops_logged_at < DROP_LOG_INTERVAL)) return;
  node->drops_logged = total;
  node->drops_logged_at = now;
  mr_node_log(node, "datagrams dropped so far: %llu; the last one was %s", (unsigned long long)total, node->drop_reason);
}

void mr_wire_tick(mr_node *node, uint64_t now) {
  const mr_platform *platform = node->platform;
  uint8_t handshake[MR_AEAD_HANDSHAKE];
  log_drops(node, now);
  if (node->options.aead == NULL) return;
  mr_routes_tick(node, now);
  for (uint32_t to; (to = mr_aead_handshake(node->options.aead, now, handshake)) != 0;) {
    platform->send(platform->context, to, handshake, sizeof handshake);
  }
}
