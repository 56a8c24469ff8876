/*
 * The members: their addresses for the platform, and changes by one member. A new configuration is made in the core's inbox, and
 * the core decides whether it is allowed.
 */
#include <string.h>

#include "internal.h"

static void locate(mr_node *node, const uint8_t *member) {
  const mr_platform *platform = node->platform;
  const uint32_t id = mr_member_id(member);
  const uint32_t length = mr_member_address_length(member);
  if (length > 0 && !platform->locate(platform->context, id, mr_member_address(member), length)) {
    mr_node_log(node, "the address of node %lu, \"%.*s\", cannot be used", (unsigned long)id, (int)length,
                (const char *)mr_member_address(member));
  }
  /* So that the first message finds a session, or a peer that knows this node. */
  mr_hello_send(node, id);
}

void mr_members_locate(mr_node *node) {
  for (uint32_t i = 0; i < node->located_count; i++) {
    const uint32_t id = node->located[i];
    if (mr_node_member(node, id) == NULL) node->platform->locate(node->platform->context, id, NULL, 0);
  }
  node->located_count = 0;
  for (uint32_t i = 0; i < node->core.state->members; i++) {
    const uint8_t *member = mr_configuration_at(mr_node_configuration(node), i);
    if (mr_member_id(member) == node->options.plan.id) continue;
    if (node->located_count < MR_NODE_PEERS) node->located[node->located_count++] = mr_member_id(member);
    locate(node, member);
  }
}

/* Copies the configuration in force to the inbox. Returns whether there is one. */
static int copy_configuration(mr_node *node) {
  if (!node->running || node->core.state->members == 0) return 0;
  const uint8_t *configuration = mr_node_configuration(node);
  memcpy(node->core.inbox, configuration, mr_configuration_length(configuration, node->core.inbox_bytes));
  return 1;
}

int32_t mr_node_add(mr_node *node, uint32_t id, const char *address, int promote) {
  const uint32_t roles = METALRAFT_MEMBER_ROLE_LEARNER | (promote ? METALRAFT_MEMBER_ROLE_PROMOTE : 0);
  if (!copy_configuration(node)) return METALRAFT_STATUS_NOT_LEADER;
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
