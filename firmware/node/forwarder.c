/*
 * Commands on any member. The leader proposes them; another member queues them, and forwards one after the other (rpc.h).
 *
 * A command goes to another leader only if it is certain that the earlier one has not taken it. Once that is in doubt, its outcome
 * is unknown. A typed machine recognizes a repeated command by its envelope (metalraft/machine.h), so such a command is repeated
 * until its deadline. That machine keeps one result for each member, so the leader queues its own commands too.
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

static uint8_t *oldest(mr_forwarder *forwarder) { return forwarder->bytes + MR_RPC_REQUEST_BYTES; }

static void write_envelope(mr_node *node, uint8_t *envelope) {
  memset(envelope, 0, METALRAFT_ENVELOPE_BYTES);
  mr_put_u32(envelope, METALRAFT_ENVELOPE_MAGIC);
  mr_put_u32(envelope + METALRAFT_ENVELOPE_MEMBER, node->options.plan.id);
  mr_put_u64(envelope + METALRAFT_ENVELOPE_ID, ++node->forwarder.id);
}

static int32_t enqueue(mr_node *node, const uint8_t *command, uint32_t length, mr_node_done *done, void *context) {
  mr_forwarder *forwarder = &node->forwarder;
  const uint32_t envelope = mr_machine_status(node)->is_typed ? METALRAFT_ENVELOPE_BYTES : 0;
  const uint32_t capacity = node->options.plan.max_message - MR_RPC_REQUEST_BYTES;
  uint8_t *end = oldest(forwarder) + forwarder->used;
  if (length > capacity - envelope) return METALRAFT_STATUS_TOO_LARGE;
  if (forwarder->count == MR_NODE_PENDING || envelope + length > capacity - forwarder->used) return METALRAFT_STATUS_BUSY;
  if (envelope > 0) write_envelope(node, end);
  if (length > 0) memcpy(end + envelope, command, length);
  forwarder->used += envelope + length;
  forwarder->queue[forwarder->count++] = (mr_queued){done, context, envelope + length, envelope > 0, mr_node_deadline(node)};
  return METALRAFT_STATUS_OK;
}

int32_t mr_node_submit(mr_node *node, const uint8_t *command, uint32_t length, mr_node_done *done, void *context) {
  const metalraft_machine *machine = node->options.machine;
  mr_completion refused = not_done(METALRAFT_STATUS_OK);
  if (!node->running) return METALRAFT_STATUS_STOPPED;
  if (mr_bootstrap_is_apart(node)) return MR_STATUS_FOUNDED_APART;
  if (machine->extension != NULL) refused.code = machine->extension->admit(machine->context, command, length);
  if (refused.code != 0) {
    done(context, &refused);
    return METALRAFT_STATUS_OK;
  }
  const int is_direct = leads(node) && node->forwarder.count == 0 && !mr_machine_status(node)->is_typed &&
                        !node->duties.holds_commands && !mr_origin_is_tentative(node->log.origin);
  if (is_direct) return mr_pending_propose(node, command, length, mr_node_deadline(node), done, context);
  return enqueue(node, command, length, done, context);
}

static void remove_oldest(mr_forwarder *forwarder) {
  uint8_t *commands = oldest(forwarder);
  forwarder->used -= forwarder->queue[0].length;
  memmove(commands, commands + forwarder->queue[0].length, forwarder->used);
  forwarder->count--;
  memmove(forwarder->queue, forwarder->queue + 1, forwarder->count * sizeof forwarder->queue[0]);
  forwarder->is_in_doubt = 0;
  forwarder->sent = 0;
  forwarder->send_at = 0;
}

static void complete_oldest(mr_forwarder *forwarder, mr_completion completion) {
  mr_node_done *done = forwarder->queue[0].done;
  void *context = forwarder->queue[0].context;
  remove_oldest(forwarder);
  done(context, &completion);
}

/* The end of one attempt. A command with an envelope is tried again, unless it has run or cannot. */
static void end_attempt(void *context, const mr_completion *completion) {
  mr_forwarder *forwarder = context;
  const int is_done = completion->outcome == METALRAFT_DONE;
  if (!forwarder->queue[0].has_envelope) {
    complete_oldest(forwarder, *completion);
    return;
  }
  forwarder->sent = 0;
  forwarder->send_at = 0;
  if (is_done) forwarder->floor = completion->index;
  if (completion->outcome == METALRAFT_UNKNOWN) {
    forwarder->is_in_doubt = 1;
  } else if (is_done && completion->code == METALRAFT_CODE_STALE) {
    mr_put_u64(oldest(forwarder) + METALRAFT_ENVELOPE_FLOOR, completion->index);
  } else if (is_done && completion->code == METALRAFT_CODE_FORGOTTEN) {
    if (forwarder->is_in_doubt) complete_oldest(forwarder, unknown);
  } else if (completion->status != METALRAFT_STATUS_NO_QUORUM) {
    complete_oldest(forwarder, is_done || !forwarder->is_in_doubt ? *completion : unknown);
  }
}

static void give_up_oldest(mr_node *node, int32_t status) {
  mr_forwarder *forwarder = &node->forwarder;
  mr_pending_cancel(node, end_attempt);
  complete_oldest(forwarder, forwarder->sent > 0 || forwarder->is_in_doubt ? unknown : not_done(status));
}

/* The floor is an index that the command has certainly not run before. */
static void begin_attempt(mr_node *node) {
  mr_forwarder *forwarder = &node->forwarder;
  const metalraft_node *state = node->core.state;
  forwarder->leader = state->leader;
  forwarder->term = state->term;
  if (!forwarder->queue[0].has_envelope || forwarder->is_in_doubt) return;
  mr_put_u64(oldest(forwarder) + METALRAFT_ENVELOPE_FLOOR, state->applied > forwarder->floor ? state->applied : forwarder->floor);
}

static void send_oldest(mr_node *node) {
  mr_forwarder *forwarder = &node->forwarder;
  if (forwarder->sent++ == 0) {
    begin_attempt(node);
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

/* On the leader. Returns 0 if the command has to wait. One without an envelope leaves the queue, and the next need not wait for it. */
static int propose_oldest(mr_node *node) {
  mr_forwarder *forwarder = &node->forwarder;
  const mr_queued *queued = &forwarder->queue[0];
  const int stays = queued->has_envelope;
  begin_attempt(node);
  const int32_t status = mr_pending_propose(node, oldest(forwarder), queued->length, queued->deadline,
                                            stays ? end_attempt : queued->done, stays ? forwarder : queued->context);
  if (is_transient(status)) return 0;
  if (status != METALRAFT_STATUS_OK) give_up_oldest(node, status);
  else if (stays) forwarder->sent = 1;
  else remove_oldest(forwarder);
  return 1;
}

uint64_t mr_forwarder_tick(mr_node *node, uint64_t now) {
  mr_forwarder *forwarder = &node->forwarder;
  const metalraft_node *state = node->core.state;
  if (forwarder->count == 0) return UINT64_MAX;
  uint64_t *deadline = &forwarder->queue[0].deadline;
  const int is_replaced = forwarder->sent > 0 && state->leader != 0 && state->term > forwarder->term;
  if (is_replaced && forwarder->queue[0].has_envelope) {
    mr_pending_cancel(node, end_attempt);
    end_attempt(forwarder, &unknown);
  } else if (is_replaced && *deadline > now + GRACE) {
    *deadline = now + GRACE;
  }
  if (*deadline <= now) {
    give_up_oldest(node, METALRAFT_STATUS_NO_QUORUM);
    return now;
  }
  if (forwarder->sent == 0 && leads(node)) return propose_oldest(node) ? now : now + MR_RPC_REPEAT;
  if (forwarder->sent == 0 ? state->leader == 0 : forwarder->leader == node->options.plan.id) return *deadline;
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
    end_attempt(forwarder, &unknown);
  } else if (has_forgotten || is_transient(status)) {
    forwarder->sent = 0;
    if (status == MR_RPC_OLD_INCARNATION) forwarder->send_at = 0;
  } else if (status != METALRAFT_STATUS_OK) {
    forwarder->sent = 0;
    give_up_oldest(node, status);
  } else {
    const metalraft_outcome outcome = response->index == 0 ? METALRAFT_NOT_DONE : METALRAFT_DONE;
    const uint32_t length = response->length < METALRAFT_RESULT_BYTES ? response->length : METALRAFT_RESULT_BYTES;
    end_attempt(forwarder, &(mr_completion){outcome, status, response->index, response->code, length, response->payload});
  }
}

void mr_forwarder_stop(mr_node *node) {
  while (node->forwarder.count > 0) give_up_oldest(node, METALRAFT_STATUS_STOPPED);
}
