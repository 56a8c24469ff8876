/* The requests that a board serves for other members: its status, and as the leader commands, changes and transfers (rpc.h). */
#include <string.h>

#include "internal.h"

static void respond(mr_node *node, const mr_lane *lane) {
  const mr_rpc request = {
      .kind = lane->kind, .peer = lane->peer, .incarnation = lane->incarnation, .lane = lane->lane, .number = lane->number};
  mr_rpc response = mr_wire_response(node, &request, lane->status);
  response.code = lane->code;
  response.index = lane->index;
  response.payload = lane->result;
  response.length = lane->length;
  mr_wire_send_rpc(node, &response);
}

static void refuse(mr_node *node, const mr_rpc *request, int32_t status, uint64_t index) {
  mr_rpc response = mr_wire_response(node, request, status);
  response.index = index;
  mr_wire_send_rpc(node, &response);
}

/* Not inlined: its buffer is not needed on the way to the core. */
__attribute__((noinline)) static void respond_with_status(mr_node *node, const mr_rpc *request) {
  uint8_t message[MR_RPC_RESPONSE_BYTES + MR_NODE_STATUS];
  char *text = (char *)message + MR_RPC_RESPONSE_BYTES;
  mr_rpc response = mr_wire_response(node, request, METALRAFT_STATUS_OK);
  mr_node_status(node, text);
  response.length = (uint32_t)strlen(text);
  const uint32_t length = mr_rpc_encode(message, node->options.plan.cluster, node->options.plan.id, &response);
  mr_wire_send(node, request->peer, message, length);
}

/*
 * The request's lane, or a free one. Failing that, a member gets the lane of a node that is none. NULL if there is no
 * such lane.
 */
static mr_lane *lane_of(mr_node *node, const mr_rpc *request) {
  mr_lane *unused = NULL;
  mr_lane *abandoned = NULL;
  for (unsigned i = 0; i < MR_NODE_LANES; i++) {
    mr_lane *lane = &node->lanes[i];
    if (lane->peer == request->peer && lane->lane == request->lane) return lane;
    if (lane->peer == 0 && unused == NULL) unused = lane;
    if (!lane->is_busy && mr_node_member(node, lane->peer) == NULL) abandoned = lane;
  }
  return unused != NULL || mr_node_member(node, request->peer) == NULL ? unused : abandoned;
}

static void command_done(void *context, const mr_completion *completion) {
  mr_lane *lane = context;
  lane->is_busy = 0;
  lane->status = completion->outcome == METALRAFT_DONE ? METALRAFT_STATUS_OK : MR_RPC_UNKNOWN;
  lane->code = completion->code;
  lane->index = completion->index;
  lane->length = (uint8_t)completion->length;
  if (completion->length > 0) memcpy(lane->result, completion->result, completion->length);
  respond(lane->node, lane);
}

static void propose(mr_node *node, const mr_rpc *request, mr_lane *lane) {
  const metalraft_machine *machine = node->options.machine;
  const char *hint = "";
  if (machine->check != NULL) lane->code = machine->check(machine->context, request->payload, request->length, &hint);
  if (lane->code == 0) {
    lane->status = mr_pending_propose(node, request->payload, request->length, mr_node_deadline(node), command_done, lane);
    lane->is_busy = lane->status == METALRAFT_STATUS_OK;
  } else if (node->hint_term != node->core.state->term) {
    node->hint_term = node->core.state->term;
    mr_node_log(node, "what node %lu writes is refused: %s", (unsigned long)request->peer, hint);
  }
}

static int32_t reconfigure(mr_node *node, const mr_rpc *request) {
  if (request->length < 8) return METALRAFT_STATUS_BAD_CONFIGURATION;
  /* A change that was made from another configuration would undo the one in between. */
  if (mr_get_u64(request->payload) != node->core.state->configuration_index) return METALRAFT_STATUS_CHANGE_PENDING;
  return metalraft_reconfigure(&node->core, request->payload + 8, request->length - 8);
}

static int32_t transfer(mr_node *node, const mr_rpc *request) {
  if (request->length != 4) return METALRAFT_STATUS_UNKNOWN_NODE;
  return metalraft_transfer(&node->core, mr_node_now(node), mr_get_u32(request->payload));
}

static void carry_out(mr_node *node, const mr_rpc *request, mr_lane *lane) {
  *lane = (mr_lane){.node = node,
                    .peer = request->peer,
                    .incarnation = request->incarnation,
                    .lane = request->lane,
                    .number = request->number,
                    .kind = request->kind};
  if (request->kind == MR_RPC_PROPOSE) {
    propose(node, request, lane);
  } else if (request->kind == MR_RPC_RECONFIGURE) {
    lane->status = reconfigure(node, request);
    lane->index = node->core.state->configuration_index;
  } else {
    lane->status = transfer(node, request);
  }
  if (!lane->is_busy) respond(node, lane);
}

void mr_rpc_serve(mr_node *node, const mr_rpc *request) {
  const metalraft_node *state = node->core.state;
  if (request->kind == MR_RPC_STATUS) {
    respond_with_status(node, request);
    return;
  }
  const int leads = state->role == METALRAFT_ROLE_LEADER && state->term == request->term;
  if (leads && node->lanes_term != state->term) {
    /* Nobody waits for the requests of an earlier term any more. */
    mr_pending_cancel(node, command_done);
    memset(node->lanes, 0, sizeof node->lanes);
    node->lanes_term = state->term;
  }
  mr_lane *lane = lane_of(node, request);
  const int is_known = lane != NULL && lane->peer == request->peer;
  const int is_same_incarnation = is_known && request->incarnation == lane->incarnation;
  if (is_same_incarnation && request->number == lane->number) {
    if (!lane->is_busy) respond(node, lane);
  } else if (!leads || (lane == NULL && mr_node_member(node, request->peer) == NULL)) {
    /*
     * Unlike BUSY, this leaves open whether an earlier copy was carried out: a node that has left may have lost its
     * lane since.
     */
    refuse(node, request, METALRAFT_STATUS_NOT_LEADER, 0);
  } else if (lane == NULL) {
    refuse(node, request, METALRAFT_STATUS_BUSY, 0);
  } else if (is_known && request->incarnation < lane->incarnation) {
    refuse(node, request, MR_RPC_OLD_INCARNATION, lane->incarnation);
  } else if (!lane->is_busy && !(is_same_incarnation && request->number < lane->number)) {
    carry_out(node, request, lane);
  }
  /* Otherwise it is a late copy, or the lane is busy with a request that was given up: the requester repeats this one. */
}
