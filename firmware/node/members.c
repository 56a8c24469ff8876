/* Changes by one member. A new configuration is made in the core's inbox, and the core decides whether it is allowed. */
#include <string.h>

#include "internal.h"

void mr_members_locate(mr_node *node) {
  mr_routes_update(node);
  for (uint32_t i = 0; i < node->core.state->members; i++) {
    const uint32_t id = mr_member_id(mr_node_member_at(node, i));
    /* So that the first message finds a session, or a peer that knows this node. */
    if (id != node->options.plan.id) mr_hello_send(node, id);
  }
}

/* Copies the configuration in force to the inbox, with the addresses of the settings: a new member learns them from the log.
 * Returns whether there is a configuration. */
static int copy_configuration(mr_node *node) {
  if (!node->running || node->core.state->members == 0) return 0;
  uint8_t *end = node->core.inbox + METALRAFT_CONFIGURATION_SIZE;
  memcpy(node->core.inbox, mr_node_configuration(node), METALRAFT_CONFIGURATION_SIZE);
  for (uint32_t i = 0; i < node->core.state->members; i++) {
    const uint8_t *member = mr_node_member_at(node, i);
    const uint8_t *located = mr_node_located(node, member);
    if (mr_member_address_length(located) > node->options.plan.address_bytes) located = member;
    memcpy(end, located, mr_member_size(located));
    memcpy(end, member, METALRAFT_MEMBER_OFFSET_ADDRESS_LENGTH);
    end += mr_member_size(located);
  }
  return 1;
}

int32_t mr_node_add(mr_node *node, uint32_t id, const char *address, int promote) {
  const uint32_t roles = METALRAFT_MEMBER_ROLE_LEARNER | (promote ? METALRAFT_MEMBER_ROLE_PROMOTE : 0);
  if (!copy_configuration(node)) return METALRAFT_STATUS_NOT_LEADER;
  /* The switch has not waited for this member. */
  if (node->duties.holds_commands) return METALRAFT_STATUS_BUSY;
  if (id == 0 || mr_node_member(node, id) != NULL || strlen(address) > node->options.plan.address_bytes) {
    return METALRAFT_STATUS_BAD_CONFIGURATION;
  }
  const uint32_t length = mr_configuration_add(node->core.inbox, node->core.inbox_bytes, id, roles, address);
  return length == 0 ? METALRAFT_STATUS_BAD_CONFIGURATION : metalraft_reconfigure(&node->core, node->core.inbox, length);
}

int32_t mr_node_remove(mr_node *node, uint32_t id) {
  if (!copy_configuration(node)) return METALRAFT_STATUS_NOT_LEADER;
  if (mr_node_member(node, id) == NULL) return METALRAFT_STATUS_UNKNOWN_NODE;
  if (node->core.state->members == 1) return METALRAFT_STATUS_NO_VOTER;
  return metalraft_reconfigure(&node->core, node->core.inbox, mr_configuration_remove(node->core.inbox, id));
}
