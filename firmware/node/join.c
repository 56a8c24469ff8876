/*
 * Joining a cluster by the address of one member, both sides of it:
 *
 *   DISCOVER to that address   the response has the member's id, which a sealed datagram needs
 *   HELLO and JOIN to it       a follower responds with the leader's id and address
 *   HELLO and JOIN to that     the leader adds the node as a learner, which becomes a voter once it has the log
 */
#include <string.h>

#include "internal.h"
#include "peers.h"

/* A response must not be longer than the request, because anybody may send one in another's name. */
#define DISCOVER_PADDING (MR_RPC_RESPONSE_BYTES - MR_RPC_REQUEST_BYTES)

int32_t mr_node_join(mr_node *node, const char *address, const char *own_address, mr_node_done *done, void *context) {
  const mr_platform *platform = node->platform;
  if (!node->running) return METALRAFT_STATUS_STOPPED;
  if (node->core.state->members != 0) return MR_STATUS_IS_MEMBER;
  if (node->join.done != NULL) return METALRAFT_STATUS_BUSY;
  if (!mr_peers_is_address(address) || !mr_peers_is_address(own_address) || strlen(own_address) > METALRAFT_BOARD_ADDRESS ||
      !platform->locate(platform->context, 0, (const uint8_t *)address, (uint32_t)strlen(address))) {
    return METALRAFT_STATUS_BAD_ARGUMENT;
  }
  node->join = (mr_join){.done = done, .context = context, .deadline = mr_node_deadline(node)};
  memcpy(node->join.own_address, own_address, strlen(own_address));
  return METALRAFT_STATUS_OK;
}

static void complete(mr_node *node, metalraft_outcome outcome, int32_t status) {
  const mr_completion completion = {.outcome = outcome, .status = status};
  mr_node_done *done = node->join.done;
  node->join.done = NULL;
  node->platform->locate(node->platform->context, 0, NULL, 0);
  done(node->join.context, &completion);
}

static void send_request(mr_node *node) {
  static const uint8_t padding[DISCOVER_PADDING];
  const mr_join *join = &node->join;
  mr_rpc request = {.kind = MR_RPC_DISCOVER, .payload = padding, .length = sizeof padding};
  if (join->target != 0) {
    /* The target must know this node's machine before it adds the node. */
    mr_hello_send(node, join->target);
    request = (mr_rpc){.kind = MR_RPC_JOIN, .peer = join->target, .payload = (const uint8_t *)join->own_address,
                       .length = (uint32_t)strlen(join->own_address)};
  }
  mr_wire_send_rpc(node, &request);
}

uint64_t mr_join_tick(mr_node *node, uint64_t now) {
  mr_join *join = &node->join;
  if (join->done == NULL) return UINT64_MAX;
  if (mr_node_member(node, node->options.plan.id) != NULL) {
    complete(node, METALRAFT_DONE, METALRAFT_STATUS_OK);
  } else if (join->target != 0 && mr_hello_has_other_machine(node, join->target) && !mr_needs_is_catching_up(node)) {
    complete(node, METALRAFT_NOT_DONE, MR_STATUS_OTHER_MACHINE);
  } else if (join->deadline <= now) {
    complete(node, join->target == 0 ? METALRAFT_NOT_DONE : METALRAFT_UNKNOWN, MR_STATUS_NO_RESPONSE);
  } else if (join->send_at <= now) {
    send_request(node);
    join->send_at = now + MR_RPC_REPEAT;
  }
  return join->done == NULL ? UINT64_MAX : join->send_at;
}

static void take_response(mr_node *node, const mr_rpc *response) {
  const mr_platform *platform = node->platform;
  mr_join *join = &node->join;
  const int32_t status = response->status;
  if (join->done == NULL || join->target != (response->kind == MR_RPC_DISCOVER ? 0 : response->peer)) return;
  if (response->kind == MR_RPC_DISCOVER) {
    platform->note_sender(platform->context, response->peer);
    join->target = response->peer;
    join->send_at = 0;
    if (join->target == node->options.plan.id) complete(node, METALRAFT_NOT_DONE, METALRAFT_STATUS_BAD_CONFIGURATION);
  } else if (status == METALRAFT_STATUS_NOT_LEADER) {
    if (response->length == 0 || !mr_routes_add(node, response->leader, response->payload, response->length)) return;
    join->target = response->leader;
  } else if (status == METALRAFT_STATUS_OK) {
    complete(node, METALRAFT_DONE, status);
  } else if (status == METALRAFT_STATUS_BAD_CONFIGURATION) {
    complete(node, METALRAFT_NOT_DONE, status);
  }
}

#define LEARNER_SUFFIX ",learner"

static int32_t add_requester(mr_node *node, const mr_rpc *request) {
  char address[METALRAFT_BOARD_ADDRESS + 1] = "";
  const uint8_t *member = mr_node_member(node, request->peer);
  const uint32_t suffix = sizeof LEARNER_SUFFIX - 1;
  const int stays_learner = request->length > suffix && memcmp(request->payload + request->length - suffix, LEARNER_SUFFIX, suffix) == 0;
  const uint32_t length = stays_learner ? request->length - suffix : request->length;
  if (member != NULL) {
    /* A repeated request finds its learner. A voter of this id has lost its log, and must not come back. */
    const int is_same = mr_member_address_length(member) == length && memcmp(mr_member_address(member), request->payload, length) == 0;
    const int is_learner = (mr_member_roles(member) & METALRAFT_MEMBER_ROLE_LEARNER) != 0;
    return is_same && is_learner ? METALRAFT_STATUS_OK : METALRAFT_STATUS_BAD_CONFIGURATION;
  }
  if (node->core.state->role != METALRAFT_ROLE_LEADER) return METALRAFT_STATUS_NOT_LEADER;
  if (length < sizeof address) memcpy(address, request->payload, length);
  return mr_peers_is_address(address) ? mr_node_add(node, request->peer, address, !stays_learner) : METALRAFT_STATUS_BAD_CONFIGURATION;
}

void mr_join_receive(mr_node *node, const mr_rpc *rpc) {
  if (rpc->is_response) {
    take_response(node, rpc);
    return;
  }
  if (rpc->kind == MR_RPC_DISCOVER) {
    const mr_rpc response = {.kind = MR_RPC_DISCOVER, .is_response = 1, .peer = rpc->peer};
    if (rpc->length >= DISCOVER_PADDING && node->core.state->members != 0) mr_wire_send_rpc(node, &response);
    return;
  }
  mr_rpc response = mr_wire_response(node, rpc, add_requester(node, rpc));
  const uint8_t *leader = mr_node_member(node, response.leader);
  if (response.status == METALRAFT_STATUS_NOT_LEADER && leader != NULL) {
    leader = mr_node_located(node, leader);
    response.payload = mr_member_address(leader);
    response.length = mr_member_address_length(leader);
  }
  mr_wire_send_rpc(node, &response);
}

void mr_join_stop(mr_node *node) {
  if (node->join.done != NULL) complete(node, METALRAFT_UNKNOWN, METALRAFT_STATUS_STOPPED);
}
