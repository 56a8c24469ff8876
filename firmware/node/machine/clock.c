/*
 * The time that a leader stamps on the commands of a typed machine: the date, or without one the cluster's own clock.
 *
 * Every member keeps that clock, as the newest stamp plus the time since, so a new leader continues where the old one was. Hellos
 * carry it to members that have restarted. It writes nothing to flash, so after all members were off it resumes at the last stamp.
 */
#include <string.h>

#include "internal.h"

void mr_clock_set(mr_node *node, uint64_t time) {
  if (time <= node->clock.time) return;
  /* A leader would lose the duration of each commit. A follower does go back, or a fast crystal's lead would grow without bound. */
  const int keeps_pace = node->running && node->core.state->role == METALRAFT_ROLE_LEADER && time <= mr_clock_elapsed(node);
  node->clock.at = keeps_pace ? node->clock.at + (time - node->clock.time) : mr_node_now(node);
  node->clock.time = time;
}

uint64_t mr_clock_elapsed(const mr_node *node) { return node->clock.time + (mr_node_now(node) - node->clock.at); }

uint64_t mr_clock_now(const mr_node *node) {
  const uint64_t date = node->platform->date == NULL ? 0 : node->platform->date(node->platform->context);
  const uint64_t last = mr_machine_status(node)->time;
  if (date == 0) return mr_clock_elapsed(node);
  return date > last ? date : last;
}

int32_t mr_clock_propose(mr_node *node, const uint8_t *command, uint32_t length) {
  const int has_envelope = mr_machine_status(node)->is_typed && length >= METALRAFT_ENVELOPE_BYTES &&
                           length <= node->core.inbox_bytes && mr_get_u32(command) == METALRAFT_ENVELOPE_MAGIC;
  if (!has_envelope) return metalraft_propose(&node->core, command, length);
  memcpy(node->core.inbox, command, length);
  mr_put_u64(node->core.inbox + METALRAFT_ENVELOPE_TIME, mr_clock_now(node));
  return metalraft_propose(&node->core, node->core.inbox, length);
}
