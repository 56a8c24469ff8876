/*
 * How a node without a log becomes a member, and how members respond to it.
 *
 *   state        what the node repeats          what ends the state
 *   CONTACTING   DISCOVER to a given address    the response, which has the id that a sealed datagram needs
 *   SEARCHING    DISCOVER by broadcast          a responder proves the key in a handshake
 *   REQUESTING   HELLO and JOIN to the target   the leader adds the node as a learner. A follower names the leader
 *   PROBING      DISCOVER by broadcast          a responder proves the key, and `create` is refused; or the time is up
 *
 *   join ADDRESS:  CONTACTING -> REQUESTING       join:  SEARCHING <-> REQUESTING       create:  PROBING
 *
 * DISCOVER is plain, and a neighbour's cluster may have the same id. So a response to a search counts only after the handshake.
 */
#include <string.h>

#include "internal.h"
#include "peers.h"

/* A response must not be longer than the request, because anybody may send one in another's name. */
#define DISCOVER_PADDING (MR_RPC_RESPONSE_BYTES - MR_RPC_REQUEST_BYTES)
/* How long `create` searches, in ms. Wi-Fi loses many broadcasts, and a second key is tried only after a second. */
#define PROBE_TIME 3000u
/* ms after which a search turns to another member. The first to respond may have been removed, and never name a leader. */
#define ATTEMPT_TIME 750u

static int has_log(const mr_node *node) { return node->core.state->members != 0 || node->log.state.term != 0; }

static int can_search(const mr_node *node) { return node->options.aead != NULL && node->platform->broadcast != NULL; }

static void enter(mr_node *node, mr_join_state state, uint32_t target) {
  node->join.state = state;
  node->join.target = target;
  node->join.send_at = 0;
  node->join.attempt_ends_at = mr_node_now(node) + ATTEMPT_TIME;
}

/* DISCOVER goes to `address`, or in a search to its port on all hosts. */
static int32_t begin(mr_node *node, mr_join_state state, const char *address, const char *own_address, mr_node_done *done, void *context) {
  const mr_platform *platform = node->platform;
  if (!node->running) return METALRAFT_STATUS_STOPPED;
  if (state == MR_JOIN_PROBING ? has_log(node) : node->core.state->members != 0) return MR_STATUS_IS_MEMBER;
  if (node->join.state != MR_JOIN_IDLE) return METALRAFT_STATUS_BUSY;
  if (state == MR_JOIN_SEARCHING && !can_search(node)) return MR_STATUS_CANNOT_SEARCH;
  if (!mr_peers_is_address(address) || !mr_peers_is_address(own_address) || strlen(own_address) > METALRAFT_BOARD_ADDRESS ||
      !platform->locate(platform->context, 0, (const uint8_t *)address, (uint32_t)strlen(address))) {
    return METALRAFT_STATUS_BAD_ARGUMENT;
  }
  node->join = (mr_join){.done = done, .context = context, .deadline = mr_node_deadline(node)};
  memcpy(node->join.own_address, own_address, strlen(own_address));
  enter(node, state, 0);
  return METALRAFT_STATUS_OK;
}

int32_t mr_node_join(mr_node *node, const char *address, const char *own_address, mr_node_done *done, void *context) {
  return begin(node, address == NULL ? MR_JOIN_SEARCHING : MR_JOIN_CONTACTING, address == NULL ? own_address : address, own_address, done,
               context);
}

int32_t mr_node_create(mr_node *node, const char *own_address, mr_node_done *done, void *context) {
  const int32_t status = begin(node, MR_JOIN_PROBING, own_address, own_address, done, context);
  if (status == METALRAFT_STATUS_OK) node->join.deadline = mr_node_now(node) + (can_search(node) ? PROBE_TIME : 0);
  return status;
}

static void complete(mr_node *node, metalraft_outcome outcome, int32_t status) {
  const mr_completion completion = {.outcome = outcome, .status = status};
  node->join.state = MR_JOIN_IDLE;
  node->platform->locate(node->platform->context, 0, NULL, 0);
  node->join.done(node->join.context, &completion);
}

int mr_join_may_create(const mr_node *node) {
  return node->running && node->join.state == MR_JOIN_PROBING && mr_node_now(node) >= node->join.deadline && !has_log(node);
}

static void send_request(mr_node *node) {
  static const uint8_t padding[DISCOVER_PADDING];
  const mr_join *join = &node->join;
  mr_rpc request = {.kind = MR_RPC_DISCOVER, .payload = padding, .length = sizeof padding};
  if (join->state == MR_JOIN_REQUESTING) {
    /* The target must know this node's machine before it adds the node. */
    mr_hello_send(node, join->target);
    request = (mr_rpc){.kind = MR_RPC_JOIN, .peer = join->target, .payload = (const uint8_t *)join->own_address,
                       .length = (uint32_t)strlen(join->own_address)};
  }
  mr_wire_send_rpc(node, &request);
}

/* Completes the request if its outcome is known. */
static void check_outcome(mr_node *node, uint64_t now) {
  const mr_join *join = &node->join;
  const int is_requesting = join->state == MR_JOIN_REQUESTING;
  if (join->state == MR_JOIN_PROBING) {
    if (has_log(node)) complete(node, METALRAFT_NOT_DONE, MR_STATUS_IS_MEMBER);
  } else if (mr_node_member(node, node->options.plan.id) != NULL) {
    complete(node, METALRAFT_DONE, METALRAFT_STATUS_OK);
  } else if (is_requesting && mr_hello_has_other_machine(node, join->target) && !mr_needs_is_catching_up(node)) {
    complete(node, METALRAFT_NOT_DONE, MR_STATUS_OTHER_MACHINE);
  } else if (join->deadline <= now && (is_requesting || join->has_found)) {
    complete(node, METALRAFT_UNKNOWN, MR_STATUS_NO_RESPONSE);
  } else if (join->deadline <= now) {
    complete(node, METALRAFT_NOT_DONE, join->state == MR_JOIN_SEARCHING ? MR_STATUS_NOBODY_FOUND : MR_STATUS_NO_RESPONSE);
  }
}

uint64_t mr_join_tick(mr_node *node, uint64_t now) {
  mr_join *join = &node->join;
  if (join->state != MR_JOIN_IDLE) check_outcome(node, now);
  if (join->state == MR_JOIN_IDLE) return UINT64_MAX;
  if (join->has_found && join->attempt_ends_at <= now) {
    /* If no further member responds, each gets another try. */
    if (join->state == MR_JOIN_SEARCHING) join->tried_count = 0;
    enter(node, MR_JOIN_SEARCHING, 0);
  }
  if (join->send_at <= now) {
    send_request(node);
    join->send_at = now + MR_RPC_REPEAT;
  }
  return join->send_at;
}

void mr_join_authenticated(mr_node *node, uint32_t peer) {
  mr_join *join = &node->join;
  if (join->state == MR_JOIN_PROBING) complete(node, METALRAFT_NOT_DONE, MR_STATUS_CLUSTER_EXISTS);
  if (join->state != MR_JOIN_SEARCHING || join->tried_count == MR_NODE_PEERS) return;
  for (uint32_t i = 0; i < join->tried_count; i++) {
    if (join->tried[i] == peer) return;
  }
  join->tried[join->tried_count++] = peer;
  join->has_found = 1;
  node->platform->note_sender(node->platform->context, peer);
  enter(node, MR_JOIN_REQUESTING, peer);
}

static void take_discover_response(mr_node *node, uint32_t peer) {
  const mr_platform *platform = node->platform;
  uint8_t handshake[MR_AEAD_HANDSHAKE];
  if (node->join.state == MR_JOIN_IDLE || node->join.state == MR_JOIN_REQUESTING) return;
  if (peer == node->options.plan.id) {
    complete(node, METALRAFT_NOT_DONE, METALRAFT_STATUS_BAD_CONFIGURATION);
  } else if (node->join.state == MR_JOIN_CONTACTING) {
    platform->note_sender(platform->context, peer);
    enter(node, MR_JOIN_REQUESTING, peer);
  } else if (mr_aead_challenge(node->options.aead, peer, mr_node_now(node), handshake) != 0) {
    platform->reply(platform->context, handshake, sizeof handshake);
  }
}

static void take_join_response(mr_node *node, const mr_rpc *response) {
  mr_join *join = &node->join;
  const int32_t status = response->status;
  if (join->state != MR_JOIN_REQUESTING || join->target != response->peer) return;
  if (status == METALRAFT_STATUS_NOT_LEADER) {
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

static int is_discoverable(const mr_node *node, uint32_t requester) {
  /* Of two nodes that are told to create a cluster at once, the one with the lower id does. */
  if (node->join.state == MR_JOIN_PROBING) return node->options.plan.id < requester;
  /* A node that is still joining may hold an early configuration, and hears its own broadcasts. */
  return node->join.state == MR_JOIN_IDLE && node->core.state->members != 0;
}

void mr_join_receive(mr_node *node, const mr_rpc *rpc) {
  if (rpc->is_response) {
    if (rpc->kind == MR_RPC_DISCOVER) take_discover_response(node, rpc->peer);
    else take_join_response(node, rpc);
    return;
  }
  if (rpc->kind == MR_RPC_DISCOVER) {
    const mr_rpc response = {.kind = MR_RPC_DISCOVER, .is_response = 1, .peer = rpc->peer};
    if (rpc->length >= DISCOVER_PADDING && is_discoverable(node, rpc->peer)) mr_wire_send_rpc(node, &response);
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
  if (node->join.state != MR_JOIN_IDLE) complete(node, METALRAFT_UNKNOWN, METALRAFT_STATUS_STOPPED);
}
