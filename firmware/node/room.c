/*
 * The room in the log. The core stops if an append fails, so it gets only entries that fit. The others wait for a
 * snapshot to make room: a command is BUSY, and a leader sends its message again.
 */
#include "flash_format.h"
#include "internal.h"

/* The most bytes that a record on flash adds to an entry, which is a multiple of 8. */
#define RECORD_OVERHEAD (FLASH_RECORD_HEADER + FLASH_UNIT - 8u)
/* Room for the entries that the core appends by itself: a configuration, or the first entries of a few terms. */
#define SPARE_ENTRIES 8u
#define SPARE_BYTES (METALRAFT_ENTRY_SIZE + METALRAFT_BOARD_CONFIGURATION + RECORD_OVERHEAD)

/* A snapshot is due at half of the log, and cannot cover uncommitted entries. So the other half must hold those. */
uint32_t mr_room_minimum(const metalraft_plan *plan) {
  return 2 * (plan->uncommitted_bytes + plan->window_entries * RECORD_OVERHEAD);
}

int mr_room_reserve(mr_node *node, uint32_t count, uint32_t bytes) {
  const mr_flash_log *log = &node->log;
  const metalraft_node *state = node->core.state;
  /* A leader leaves more, so that its own entries also fit its followers. */
  const uint32_t spares = state->role == METALRAFT_ROLE_LEADER ? 2 : 1;
  if (state->written == state->last) node->unwritten_bytes = 0;
  const uint32_t unwritten = node->unwritten_bytes + bytes + count * RECORD_OVERHEAD;
  const int fits = state->last - state->compacted + count + spares * SPARE_ENTRIES <= MR_FLASH_ENTRIES &&
                   log->entry_bytes + unwritten + spares * SPARE_BYTES <= log->entry_limit;
  if (fits) node->unwritten_bytes = unwritten;
  else node->needs_room = 1;
  return fits;
}

int mr_room_admits(mr_node *node, const uint8_t *message, uint32_t length) {
  if (message[METALRAFT_HEADER_OFFSET_KIND] != METALRAFT_MESSAGE_KIND_APPEND ||
      length <= METALRAFT_MESSAGE_FORMAT_APPEND)
    return 1;
  const uint32_t count = mr_get_u32(message + METALRAFT_HEADER_SIZE + METALRAFT_APPEND_OFFSET_COUNT);
  const uint64_t previous = mr_get_u64(message + METALRAFT_HEADER_SIZE + METALRAFT_APPEND_OFFSET_PREV_INDEX);
  /*
   * The core rejects entries after a gap. Entries within the log are repeats, or replace its end, which may be the only
   * way to make room.
   */
  const int extends_log = previous <= node->core.state->last && previous + count > node->core.state->last;
  return !extends_log || mr_room_reserve(node, count, length - METALRAFT_MESSAGE_FORMAT_APPEND);
}
