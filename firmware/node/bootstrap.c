/*
 * The members that a cluster begins with. No entry of the log says who they are, so flash keeps them, as an image at index 0: a
 * node that took others for them when it starts again could lead without a majority.
 */
#include <string.h>

#include "bytes.h"
#include "internal.h"

/* Whether both configurations have the same members in the same roles. Their addresses may differ. */
static int is_same_group(const uint8_t *one, const uint8_t *other) {
  const uint32_t count = mr_get_u32(one);
  if (mr_get_u32(other) != count) return 0;
  one += METALRAFT_CONFIGURATION_SIZE;
  other += METALRAFT_CONFIGURATION_SIZE;
  for (uint32_t i = 0; i < count; i++) {
    const int has_same_roles = one[METALRAFT_MEMBER_OFFSET_ROLES] == other[METALRAFT_MEMBER_OFFSET_ROLES];
    if (mr_get_u32(one) != mr_get_u32(other) || !has_same_roles) return 0;
    one += mr_member_size(one);
    other += mr_member_size(other);
  }
  return 1;
}

int mr_node_takes_founders(mr_node *node) {
  const uint8_t *given = node->options.bootstrap;
  const uint32_t length = node->options.bootstrap_length;
  const mr_flash_state *state = &node->log.state;
  if (length == 0 || state->snapshot_index > 0) return 0;
  if (state->snapshot_id == 0) return 1;
  const uint32_t kept = mr_node_image_configuration(node);
  if (kept == 0 || (kept == length && memcmp(node->core.inbox, given, length) == 0)) return 0;
  /* Until it has voted or heard of a leader, nobody counts on it. */
  if ((state->term == 0 && state->last == 0) || is_same_group(node->core.inbox, given)) return 1;
  mr_node_log(node, "the members to begin with are others than at the first start, which changes nothing",
              "use add and remove on the leader");
  return 0;
}

int mr_node_keep_founders(mr_node *node) {
  int answer = mr_flash_log_image_begin(&node->log, 0, 0);
  if (answer == MR_FLASH_OK) {
    answer = mr_flash_log_image_write(&node->log, 0, node->options.bootstrap, node->options.bootstrap_length);
  }
  if (answer == MR_FLASH_OK) {
    answer = mr_flash_log_image_write(&node->log, node->options.bootstrap_length, node->kv.image, node->kv.length);
  }
  return answer == MR_FLASH_OK ? mr_flash_log_image_finish(&node->log) : answer;
}
