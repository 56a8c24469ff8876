/*
 * The start from flash, and the bootstrap of a cluster.
 *
 * No entry of the log names the initial members, so flash keeps them as an image at index 0: a node that took others at a later
 * start could lead without a majority. Their digest is part of the cluster's origin (origin.c), which outlasts that image.
 */
#include <stdio.h>
#include <string.h>

#include "internal.h"

/* Whether both have the same members in the same roles. Their addresses may differ. */
static int is_same_group(const uint8_t *one, const uint8_t *other) {
  if (mr_configuration_count(one) != mr_configuration_count(other)) return 0;
  for (uint32_t i = 0; i < mr_configuration_count(one); i++) {
    const uint8_t *member = mr_configuration_at(one, i);
    const uint8_t *found = mr_configuration_find(other, mr_member_id(member));
    if (found == NULL || mr_member_roles(found) != mr_member_roles(member)) return 0;
  }
  return 1;
}

/* Until a node has voted or heard of a leader, nobody counts on it. */
static int is_unused(const mr_node *node) { return node->log.state.term == 0 && node->log.state.last == 0; }

/* Whether the node begins with the members of its options, and not with those on flash. */
static int takes_given_members(mr_node *node) {
  const uint8_t *given = node->options.bootstrap;
  const uint32_t length = node->options.bootstrap_length;
  if (length == 0 || node->log.state.snapshot_index > 0) return 0;
  if (node->log.state.snapshot_id == 0) return 1;
  const uint32_t kept = mr_snapshot_configuration(node);
  if (kept == 0 || (kept == length && memcmp(node->core.inbox, given, length) == 0)) return 0;
  return is_unused(node) || is_same_group(node->core.inbox, given);
}

/* Sets the origin of a new cluster, and of a log that was begun without one. */
static int settle_origin(mr_node *node, int takes_given) {
  const mr_flash_state *state = &node->log.state;
  const int has_initial_image = state->snapshot_id != 0 && state->snapshot_index == 0 && mr_snapshot_configuration(node) > 0;
  uint32_t ids = node->log.origin & MR_ORIGIN_IDS;
  if (takes_given && is_unused(node)) ids = mr_origin_of(node->options.bootstrap);
  else if (has_initial_image && (ids == 0 || is_unused(node))) ids = mr_origin_of(node->core.inbox);
  /* A snapshot without an origin does not tell how the cluster began. A board that is alone has most likely been tried alone. */
  const int is_alone = node->core.state->members == 1 && mr_node_member(node, node->options.plan.id) != NULL;
  if (node->log.origin == 0 && ids == 0 && is_alone) ids = mr_origin_of(mr_node_configuration(node));
  return mr_flash_log_set_origin(&node->log, ids | mr_origin_first_identity(node, takes_given || has_initial_image));
}

int mr_bootstrap_is_apart(const mr_node *node) {
  uint32_t strangers = 0;
  for (uint32_t i = 0; i < node->other_count; i++) strangers += mr_node_member(node, node->other_members[i]) == NULL;
  return 2 * strangers > node->other_count;
}

/* Notes initial members that are not those with which the log began. */
static void note_other_members(mr_node *node) {
  const uint8_t *given = node->options.bootstrap;
  const uint32_t founded = node->log.origin & MR_ORIGIN_IDS;
  if (node->options.bootstrap_length == 0 || founded == 0 || founded == mr_origin_of(given)) return;
  for (; node->other_count < mr_configuration_count(given) && node->other_count < METALRAFT_BOARD_NODES; node->other_count++) {
    node->other_members[node->other_count] = mr_member_id(mr_configuration_at(given, node->other_count));
  }
  if (mr_bootstrap_is_apart(node)) {
    mr_node_log(node, "%s. Until then it does not lead", mr_status_text(MR_STATUS_FOUNDED_APART));
  } else if (node->log.state.snapshot_index == 0 && !is_same_group(given, mr_node_configuration(node))) {
    mr_node_log(node, "the members to begin with are others than at the first start, which changes nothing: use add and remove "
                      "on the leader. Only the addresses of known members count");
  }
}

static int fail_on_flash(mr_node *node, int code) {
  mr_node_fail(node, "flash", mr_flash_text(code));
  return -1;
}

static int check_member_count(mr_node *node) {
  const uint32_t count = mr_configuration_count(node->options.bootstrap);
  const uint32_t limit = node->options.plan.nodes;
  char why[64];
  if (count <= limit) return 0;
  snprintf(why, sizeof why, "%lu, and this board is built for %lu", (unsigned long)count, (unsigned long)limit);
  mr_node_fail(node, "too many members to begin with (METALRAFT_BOARD_NODES)", why);
  return -1;
}

/* Hands the core its hard state, its snapshot or the given members, and its entries. Returns 0 or -1. */
static int restore_core(mr_node *node, int takes_given) {
  const mr_flash_state *state = &node->log.state;
  const int has_snapshot = state->snapshot_id != 0 && !takes_given;
  /* A snapshot of a later term may have become durable before the term did; no vote was given in it. */
  if (has_snapshot && state->snapshot_term > state->term) {
    const int code = mr_flash_log_hard_state(&node->log, state->snapshot_term, 0);
    if (code != MR_FLASH_OK) return fail_on_flash(node, code);
  }
  int32_t status = metalraft_restore_hard_state(&node->core, state->term, state->vote);
  uint64_t index = has_snapshot ? state->snapshot_index : 0;
  if (status == METALRAFT_STATUS_OK && has_snapshot) {
    uint32_t length = mr_snapshot_configuration(node);
    node->image_lacks_members = length == METALRAFT_CONFIGURATION_SIZE;
    if (node->image_lacks_members) length = 0;
    const uint64_t compacted = state->compacted < index ? state->compacted : index;
    status = metalraft_restore_snapshot(&node->core, index, state->snapshot_term, compacted, node->core.inbox, length);
  } else if (status == METALRAFT_STATUS_OK && takes_given) {
    status = metalraft_restore_snapshot(&node->core, 0, 0, 0, node->options.bootstrap, node->options.bootstrap_length);
  }
  for (; status == METALRAFT_STATUS_OK && index < state->last; index++) {
    const int bytes = mr_flash_log_read(&node->log, index + 1, 1, node->core.inbox, node->core.inbox_bytes);
    if (bytes < 0) return fail_on_flash(node, bytes);
    status = metalraft_restore_entries(&node->core, node->core.inbox, (uint32_t)bytes);
  }
  if (status == METALRAFT_STATUS_OK) return 0;
  mr_node_fail_with(node, "the core does not take what flash holds", status);
  return -1;
}

int mr_bootstrap(mr_node *node) {
  const int takes_given = takes_given_members(node);
  if ((takes_given && check_member_count(node) != 0) || restore_core(node, takes_given) != 0) return -1;
  /* Also where only the addresses change: the image shows whether this machine has written the log. */
  const int has_state = node->log.state.snapshot_id != 0 && !(is_unused(node) && node->log.state.snapshot_index == 0);
  if ((has_state && mr_snapshot_restore(node) != 0) || mr_label_check(node) != 0) return -1;
  int code = settle_origin(node, takes_given);
  if (code == MR_FLASH_OK && takes_given) {
    code = mr_snapshot_write(node, 0, 0, node->options.bootstrap, node->options.bootstrap_length);
  } else if (code == MR_FLASH_OK && !has_state && node->log.state.snapshot_id != 0) {
    /* An unused log may have been begun by another machine. */
    code = mr_snapshot_write(node, 0, 0, node->core.inbox, mr_snapshot_configuration(node));
  }
  if (code != MR_FLASH_OK) return fail_on_flash(node, code);
  note_other_members(node);
  return 0;
}
