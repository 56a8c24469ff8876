/* The commands and reads in flight on this node: commands by their position in the log, reads by their ticket. */
#include <string.h>

#include "internal.h"

/* The ticket of a read that waits for a leader, and the ms between two attempts to get one. */
#define NO_TICKET UINT64_MAX
#define READ_RETRY 25u

static const mr_completion confirmed = {.outcome = METALRAFT_DONE};
static const mr_completion unconfirmed = {.outcome = METALRAFT_NOT_DONE, .status = METALRAFT_STATUS_NO_QUORUM};
static const mr_completion unknown = {.outcome = METALRAFT_UNKNOWN};

static mr_pending *free_slot(mr_node *node) {
  for (unsigned i = 0; i < MR_NODE_PENDING; i++) {
    if (node->pending[i].done == NULL) return &node->pending[i];
  }
  return NULL;
}

static int is_command(const mr_pending *slot) { return slot->done != NULL && slot->term != 0; }

static int is_read(const mr_pending *slot) { return slot->done != NULL && slot->term == 0; }

static void complete(mr_pending *slot, const mr_completion *completion) {
  mr_node_done *done = slot->done;
  slot->done = NULL;
  done(slot->context, completion);
}

int32_t mr_pending_propose(mr_node *node, const uint8_t *command, uint32_t length, uint64_t deadline, mr_node_done *done,
                           void *context) {
  mr_pending *slot = free_slot(node);
  if (!node->running) return METALRAFT_STATUS_STOPPED;
  if (slot == NULL || node->duties.holds_commands || mr_origin_is_tentative(node->log.origin)) return METALRAFT_STATUS_BUSY;
  const int32_t status = mr_clock_propose(node, command, length);
  if (status != METALRAFT_STATUS_OK) return status;
  *slot = (mr_pending){done, context, node->core.state->last, node->core.state->term, deadline, 0};
  return METALRAFT_STATUS_OK;
}

/* Hands a read to the core. Without a leader that is ready, it keeps waiting. Returns OK, or the core's error. */
static int32_t request_read(mr_node *node, mr_pending *slot) {
  if (node->deployment.is_stalled) return METALRAFT_STATUS_OK;
  const int32_t status = metalraft_read(&node->core, mr_node_now(node), slot->read_kind);
  if (status == METALRAFT_STATUS_READY) complete(slot, &confirmed);
  else if (status == METALRAFT_STATUS_OK) slot->index = node->core.state->read_ticket;
  else if (status != METALRAFT_STATUS_NOT_LEADER && status != METALRAFT_STATUS_NOT_READY) return status;
  return METALRAFT_STATUS_OK;
}

int32_t mr_node_read(mr_node *node, uint32_t kind, mr_node_done *done, void *context) {
  mr_pending *slot = free_slot(node);
  if (!node->running) return METALRAFT_STATUS_STOPPED;
  if (mr_bootstrap_is_apart(node) && node->core.state->leader == 0) return MR_STATUS_FOUNDED_APART;
  if (slot == NULL) return METALRAFT_STATUS_BUSY;
  *slot = (mr_pending){done, context, NO_TICKET, 0, mr_node_deadline(node), kind};
  const int32_t status = request_read(node, slot);
  if (status != METALRAFT_STATUS_OK) slot->done = NULL;
  return status;
}

uint64_t mr_pending_retry(mr_node *node, uint64_t now) {
  uint64_t due = UINT64_MAX;
  for (unsigned i = 0; i < MR_NODE_PENDING; i++) {
    mr_pending *slot = &node->pending[i];
    if (!is_read(slot) || slot->index != NO_TICKET) continue;
    if (node->reads_at > now) return node->reads_at;
    if (request_read(node, slot) != METALRAFT_STATUS_OK) complete(slot, &unconfirmed);
    due = now;
  }
  if (due == now) node->reads_at = now + READ_RETRY;
  return due;
}

int32_t mr_node_query(mr_node *node, const uint8_t *query, uint32_t length, metalraft_buffer *result) {
  const metalraft_machine *machine = node->options.machine;
  result->length = 0;
  return machine->query(machine->context, query, length, result);
}

void mr_pending_applied(mr_node *node, uint64_t term, const mr_completion *completion) {
  /* Another leader's entry is committed at the command's index. */
  static const mr_completion replaced = {.outcome = METALRAFT_NOT_DONE, .status = METALRAFT_STATUS_NO_QUORUM};
  for (unsigned i = 0; i < MR_NODE_PENDING; i++) {
    mr_pending *slot = &node->pending[i];
    if (is_command(slot) && slot->index == completion->index) complete(slot, slot->term == term ? completion : &replaced);
  }
}

void mr_pending_reads(mr_node *node, uint64_t ticket, uint32_t is_confirmed) {
  for (unsigned i = 0; i < MR_NODE_PENDING; i++) {
    mr_pending *slot = &node->pending[i];
    if (!is_read(slot) || slot->index > ticket) continue;
    /* A leader with another history can confirm a read before any of its messages shows the conflict. */
    if (is_confirmed && mr_node_matches_leader(node)) complete(slot, &confirmed);
    else slot->index = NO_TICKET;
  }
}

uint64_t mr_pending_expire(mr_node *node, uint64_t now) {
  uint64_t next = UINT64_MAX;
  for (unsigned i = 0; i < MR_NODE_PENDING; i++) {
    mr_pending *slot = &node->pending[i];
    if (slot->done == NULL) continue;
    const int is_over = slot->deadline <= now || (is_command(slot) && slot->index <= node->core.state->applied);
    if (is_over) complete(slot, is_command(slot) ? &unknown : &unconfirmed);
    else if (slot->deadline < next) next = slot->deadline;
  }
  return next;
}

void mr_pending_cancel(mr_node *node, mr_node_done *done) {
  for (unsigned i = 0; i < MR_NODE_PENDING; i++) {
    if (node->pending[i].done == done) node->pending[i].done = NULL;
  }
}
