/*
 * Commands on any member. The leader proposes them; another member queues them, and forwards one after the other (rpc.h).
 *
 * A command goes to another leader only if it is certain that the earlier one has not taken it. Once that is in doubt, its outcome
 * is unknown.
 */
#include <string.h>

#include "internal.h"

/* ms that a leader which has been replaced may still take to respond: it may know the outcome. */
#define GRACE 500u

static const mr_completion unknown = {.outcome = METALRAFT_UNKNOWN};

static mr_completion not_done(int32_t status) { return (mr_completion){.outcome = METALRAFT_NOT_DONE, .status = status}; }

static int leads(const mr_node *node) { return node->core.state->role == METALRAFT_ROLE_LEADER; }

/* Whether a leader's error passes by itself. */
static int is_transient(int32_t status) {
  return status == METALRAFT_STATUS_NOT_LEADER || status == METALRAFT_STATUS_BUSY ||
         status == METALRAFT_STATUS_TRANSFERRING || status == METALRAFT_STATUS_NOT_READY;
}

int32_t mr_node_submit(mr_node *node, const uint8_t *command, uint32_t length, mr_node_done *done, void *context) {
  mr_forwarder *forwarder = &node->forwarder;
  const uint32_t capacity = node->options.plan.max_message - MR_RPC_REQUEST_BYTES;
  if (!node->running) return METALRAFT_STATUS_STOPPED;
  if (mr_bootstrap_is_apart(node)) return MR_STATUS_FOUNDED_APART;
  const uint64_t deadline = mr_node_deadline(node);
  const int is_direct = leads(node) && forwarder->count == 0 && !mr_origin_is_tentative(node->log.origin);
  if (is_direct) return mr_pending_propose(node, command, length, deadline, done, context);
  if (length > capacity) return METALRAFT_STATUS_TOO_LARGE;
  if (forwarder->count == MR_NODE_PENDING || length > capacity - forwarder->used) return METALRAFT_STATUS_BUSY;
  if (length > 0) memcpy(forwarder->bytes + MR_RPC_REQUEST_BYTES + forwarder->used, command, length);
  forwarder->used += length;
  forwarder->queue[forwarder->count].done = done;
  forwarder->queue[forwarder->count].context = context;
  forwarder->queue[forwarder->count].length = length;
  forwarder->queue[forwarder->count].deadline = deadline;
  forwarder->count++;
  return METALRAFT_STATUS_OK;
}

static void remove_oldest(mr_forwarder *forwarder) {
  uint8_t *commands = forwarder->bytes + MR_RPC_REQUEST_BYTES;
  forwarder->used -= forwarder->queue[0].length;
  memmove(commands, commands + forwarder->queue[0].length, forwarder->used);
  forwarder->count--;
  memmove(forwarder->queue, forwarder->queue + 1, forwarder->count * sizeof forwarder->queue[0]);
  forwarder->sent = 0;
  forwarder->send_at = 0;
}

static void complete_oldest(mr_forwarder *forwarder, mr_completion completion) {
  mr_node_done *done = forwarder->queue[0].done;
  void *context = forwarder->queue[0].context;
  remove_oldest(forwarder);
  done(context, &completion);
}

static void give_up_oldest(mr_forwarder *forwarder, int32_t status) {
  complete_oldest(forwarder, forwarder->sent > 0 ? unknown : not_done(status));
}

static void send_oldest(mr_node *node) {
  mr_forwarder *forwarder = &node->forwarder;
  if (forwarder->sent++ == 0) {
    forwarder->leader = node->core.state->leader;
    forwarder->term = node->core.state->term;
    if (++forwarder->number == 0) forwarder->incarnation++;
  }
  const mr_rpc request = {
      .kind = MR_RPC_PROPOSE,
      .peer = forwarder->leader,
      .term = forwarder->term,
      .incarnation = forwarder->incarnation,
      .number = forwarder->number,
      .length = forwarder->queue[0].length,
  };
  const uint32_t length = mr_rpc_encode(forwarder->bytes, node->options.plan.cluster, node->options.plan.id, &request);
  mr_wire_send(node, forwarder->leader, forwarder->bytes, length);
}

/* This node has become the leader. Returns whether the command has left the queue. */
static int propose_oldest(mr_node *node) {
  mr_forwarder *forwarder = &node->forwarder;
  const int32_t status = mr_pending_propose(node, forwarder->bytes + MR_RPC_REQUEST_BYTES, forwarder->queue[0].length,
                                            forwarder->queue[0].deadline, forwarder->queue[0].done, forwarder->queue[0].context);
  if (is_transient(status)) return 0;
  if (status == METALRAFT_STATUS_OK) remove_oldest(forwarder);
  else complete_oldest(forwarder, not_done(status));
  return 1;
}

uint64_t mr_forwarder_tick(mr_node *node, uint64_t now) {
  mr_forwarder *forwarder = &node->forwarder;
  const metalraft_node *state = node->core.state;
  if (forwarder->count == 0) return UINT64_MAX;
  uint64_t *deadline = &forwarder->queue[0].deadline;
  const int is_replaced = forwarder->sent > 0 && state->leader != 0 && state->term > forwarder->term;
  if (is_replaced && *deadline > now + GRACE) *deadline = now + GRACE;
  if (*deadline <= now) {
    give_up_oldest(forwarder, METALRAFT_STATUS_NO_QUORUM);
    return now;
  }
  if (forwarder->sent == 0 && leads(node)) return propose_oldest(node) ? now : now + MR_RPC_REPEAT;
  if (forwarder->sent == 0 && state->leader == 0) return *deadline;
  if (forwarder->send_at <= now) {
    send_oldest(node);
    forwarder->send_at = now + MR_RPC_REPEAT;
  }
  return forwarder->send_at;
}

void mr_forwarder_receive(mr_node *node, const mr_rpc *response) {
  mr_forwarder *forwarder = &node->forwarder;
  const int32_t status = response->status;
  if (forwarder->sent == 0 || response->peer != forwarder->leader || response->number != forwarder->number ||
      response->incarnation != forwarder->incarnation) {
    return;
  }
  if (status == MR_RPC_OLD_INCARNATION) forwarder->incarnation = response->index + 1;
  /* Such a leader does not remember the request, so it may have carried out an earlier copy. */
  const int has_forgotten = status == METALRAFT_STATUS_NOT_LEADER || status == MR_RPC_OLD_INCARNATION;
  if (status == MR_RPC_UNKNOWN || (has_forgotten && forwarder->sent > 1)) {
    complete_oldest(forwarder, unknown);
  } else if (has_forgotten || is_transient(status)) {
    forwarder->sent = 0;
    if (status == MR_RPC_OLD_INCARNATION) forwarder->send_at = 0;
  } else if (status != METALRAFT_STATUS_OK) {
    complete_oldest(forwarder, not_done(status));
  } else {
    const metalraft_outcome outcome = response->index == 0 ? METALRAFT_NOT_DONE : METALRAFT_DONE;
    const uint32_t length = response->length < METALRAFT_RESULT_BYTES ? response->length : METALRAFT_RESULT_BYTES;
    complete_oldest(forwarder, (mr_completion){outcome, status, response->index, response->code, length, response->payload});
  }
}

void mr_forwarder_stop(mr_node *node) {
  while (node->forwarder.count > 0) give_up_oldest(&node->forwarder, METALRAFT_STATUS_STOPPED);
}
