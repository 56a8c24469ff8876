/*
 * The core's effects on flash, the network, the timers and the machine. Every write to flash is durable when it returns, so a
 * message that waits for it may leave at once.
 */
#include "internal.h"

static int32_t stored(mr_node *node, int result) {
  if (result == MR_FLASH_OK) return METALRAFT_STORAGE_RESULT_DURABLE;
  mr_node_fail(node, "flash", mr_flash_text(result));
  return METALRAFT_STORAGE_RESULT_FAILED;
}

static int32_t hard_state(void *context, uint64_t term, uint32_t vote) {
  mr_node *node = context;
  return stored(node, mr_flash_log_hard_state(&node->log, term, vote));
}

static int32_t truncate_log(void *context, uint64_t from) {
  mr_node *node = context;
  return stored(node, mr_flash_log_truncate(&node->log, from));
}

static int32_t append(void *context, uint64_t first, uint32_t count, uint64_t last_term, const uint8_t *entries,
                      uint32_t length) {
  mr_node *node = context;
  (void)count, (void)last_term;
  const int result = mr_label_store(node);
  return stored(node, result == MR_FLASH_OK ? mr_flash_log_append(&node->log, first, entries, length) : result);
}

static int32_t compact(void *context, uint64_t index) {
  mr_node *node = context;
  return stored(node, mr_flash_log_compact(&node->log, index));
}

static int32_t read_entries(void *context, uint64_t index, uint32_t count, uint8_t *into, uint32_t capacity) {
  mr_node *node = context;
  const int result = mr_flash_log_read(&node->log, index, count, into, capacity);
  if (result < 0 && result != MR_FLASH_COMPACTED) mr_node_fail(node, "flash", mr_flash_text(result));
  return result < 0 ? METALRAFT_STORAGE_RESULT_FAILED : result;
}

static void send_message(void *context, uint32_t to, const uint8_t *message, uint32_t length, uint32_t barrier) {
  mr_node *node = context;
  (void)barrier;
  node->counts.messages_out++;
  const int asks_for_vote = message[METALRAFT_HEADER_OFFSET_KIND] == METALRAFT_MESSAGE_KIND_VOTE_REQUEST;
  const int is_withheld = asks_for_vote ? !mr_origin_may_campaign(node) : mr_duties_withhold(node, to, message);
  if (is_withheld) mr_hello_send(node, to);
  else if (mr_hello_may_send(node, to)) mr_wire_send(node, to, message, length);
}

static void arm(void *context, uint32_t kind, uint32_t delay, uint32_t jitter) {
  mr_node *node = context;
  const uint32_t random = node->platform->random(node->platform->context);
  if (kind >= MR_NODE_TIMERS) return;
  node->deadlines[kind] = mr_node_now(node) + delay + random % ((uint64_t)jitter + 1);
}

static void cancel(void *context, uint32_t kind) {
  mr_node *node = context;
  if (kind < MR_NODE_TIMERS) node->deadlines[kind] = 0;
}

static int32_t apply(void *context, uint64_t index, uint64_t term, const uint8_t *command, uint32_t length) {
  mr_node *node = context;
  const metalraft_machine *machine = node->options.machine;
  uint8_t bytes[METALRAFT_RESULT_BYTES];
  metalraft_buffer result = {bytes, sizeof bytes, 0};
  const int32_t code = machine->apply(machine->context, index, command, length, &result);
  if (code < 0 && mr_version_stall(node, index)) {
    /* The core counts the switch as applied, and applies nothing after it. */
    ((metalraft_node *)(uintptr_t)node->core.state)->busy = METALRAFT_FLUSH_PAUSING;
    return 0;
  }
  if (code < 0 || result.length > sizeof bytes) {
    const char *why = code < 0 ? mr_node_code_text(node, code) : "its result is longer than METALRAFT_RESULT_BYTES";
    mr_node_fail(node, "the machine cannot apply a committed command", why);
    return METALRAFT_STATUS_MACHINE_FAILED;
  }
  const mr_completion completion = {METALRAFT_DONE, METALRAFT_STATUS_OK, index, code, result.length, bytes};
  mr_version_changed(node);
  mr_needs_applied(node, index, command, length);
  mr_duties_applied(node, term, &completion);
  mr_pending_applied(node, term, &completion);
  return 0;
}

/* Bytes of the configuration that the image begins with; 0 if it cannot be read. */
static uint32_t configuration_of_image(mr_node *node) {
  uint8_t head[METALRAFT_CONFIGURATION_SIZE];
  uint8_t member[METALRAFT_MEMBER_SIZE];
  if (mr_flash_log_image_read(&node->log, 0, head, sizeof head) != (int)sizeof head) return 0;
  uint32_t length = sizeof head;
  for (uint32_t left = mr_get_u32(head); left > 0; left--) {
    if (mr_flash_log_image_read(&node->log, length, member, sizeof member) != (int)sizeof member) return 0;
    length += mr_member_size(member);
  }
  return length;
}

/* A witness gets the configuration alone, which is where the image begins. */
static int32_t read_snapshot(void *context, uint64_t index, uint64_t offset, uint8_t *into, uint32_t capacity,
                             uint32_t witness) {
  mr_node *node = context;
  if (index != node->log.state.snapshot_index) return METALRAFT_SNAPSHOT_RESULT_FAILED;
  if (node->image_lacks_members) return METALRAFT_SNAPSHOT_RESULT_LATER;
  const uint32_t length = witness ? configuration_of_image(node) : node->log.state.snapshot_length;
  if (length == 0) return METALRAFT_SNAPSHOT_RESULT_FAILED;
  if (offset >= length) return 0;
  const uint32_t left = length - (uint32_t)offset;
  const int result = mr_flash_log_image_read(&node->log, (uint32_t)offset, into, capacity < left ? capacity : left);
  return result < 0 ? METALRAFT_SNAPSHOT_RESULT_FAILED : result;
}

static int32_t write_snapshot(void *context, uint64_t index, uint64_t term, uint64_t offset, const uint8_t *bytes,
                              uint32_t length, uint32_t last) {
  mr_node *node = context;
  int result = mr_label_store(node);
  node->image_is_whole = 0;
  if (result == MR_FLASH_OK && offset == 0) result = mr_flash_log_image_begin(&node->log, index, term);
  if (result == MR_FLASH_OK) result = mr_flash_log_image_write(&node->log, (uint32_t)offset, bytes, length);
  if (result != MR_FLASH_OK) {
    if (node->image_index != index || !node->image_is_lost) {
      mr_node_log(node, "the leader's snapshot cannot be taken: %s", mr_flash_text(result));
    }
    node->image_index = index;
    node->image_is_lost = 1;
    return 1;
  }
  node->image_is_whole = last != 0;
  node->image_index = index;
  return 0;
}

static void reads(void *context, uint64_t ticket, uint64_t index, uint32_t is_confirmed) {
  mr_node *node = context;
  (void)index;
  mr_pending_reads(node, ticket, is_confirmed && !node->deployment.is_stalled);
}

static void event(void *context, uint32_t kind, uint64_t first, uint64_t second) {
  mr_node *node = context;
  if (kind == METALRAFT_EVENT_KIND_CONFIGURATION) node->configuration_changed = 1;
  if (node->options.observe == NULL || (node->options.event_mask >> kind & 1u) == 0) return;
  node->options.observe(node->options.observer, kind, first, second);
}

const metalraft_effects mr_node_effects = {
    hard_state, truncate_log, append,         compact, read_entries, send_message, arm, cancel,
    apply,      read_snapshot, write_snapshot, reads,   event,
};
