/*
 * What a restart would find. A message must not promise more than the log holds, and a twin that starts from a copy of
 * the flash must find what the log holds. So a wrong write fails at once, and needs no power cut at the right moment.
 */
#include "world.h"

/*
 * A twin is slow. It starts after one in so many ticks that change the vote, the snapshot or the slots, and of others
 * that write.
 */
#define CHANGES_PER_TWIN 3u
#define WRITES_PER_TWIN 200u

static uint64_t writes_of(const nor_model *nor) { return nor->programs + nor->erases; }

int sync_log(void *nor) {
  board *own = BOARD_OF(nor, hardware.log);
  own->synced = own->node.log.state;
  return 0;
}

static void check_message(const board *own, uint32_t to, const uint8_t *message) {
  const mr_flash_state *log = &own->synced;
  const uint32_t kind = message[METALRAFT_HEADER_OFFSET_KIND],
                 flags = mr_get_u32(message + METALRAFT_HEADER_OFFSET_FLAGS);
  const int has_term = log->term == mr_get_u64(message + METALRAFT_HEADER_OFFSET_TERM);
  if (kind == METALRAFT_MESSAGE_KIND_VOTE_REPLY && flags == METALRAFT_MESSAGE_FLAG_GRANTED) {
    expect(own, has_term && log->vote == to, "it grants a vote that is not durable");
  } else if (kind == METALRAFT_MESSAGE_KIND_APPEND_REPLY || kind == METALRAFT_MESSAGE_KIND_SNAPSHOT_REPLY) {
    const uint64_t match = mr_get_u64(message + METALRAFT_HEADER_SIZE + METALRAFT_APPEND_REPLY_OFFSET_MATCH);
    expect(own, has_term && match <= log->last, "it acknowledges entries that are not durable");
  }
}

static void watched_send(void *node, uint32_t to, const uint8_t *message, uint32_t length, uint32_t barrier) {
  if (is_up(BOARD_OF(node, node))) check_message(BOARD_OF(node, node), to, message);
  mr_node_effects.send(node, to, message, length, barrier);
}

void watch_messages(board *own) {
  static metalraft_effects effects;
  effects = mr_node_effects;
  effects.send = watched_send;
  own->node.core.effects = &effects;
}

void check_start(board *own) {
  const metalraft_node *state = raft(own);
  const mr_flash_state *before = &own->durable;
  const int has_vote = state->term == before->term && (before->vote == 0 || state->vote == before->vote);
  expect(own, state->term > before->term || has_vote, "a restart loses its term or its vote");
  expect(own, state->snapshot_index >= before->snapshot_index, "a restart loses its snapshot");
  expect(own, own->may_lack_file || !own->node.deployment.is_stalled,
         "a restart does not find the file of its snapshot");
  own->synced = own->node.log.state;
  /* Only a board that joins can have a snapshot from before the first entry that names members. */
  if (state->snapshot_index == 0 || (own->node.image_lacks_members && own->id > world.initial_members && own->id > 1))
    return;
  expect(own, mr_snapshot_configuration(&own->node) > 0, "its snapshot has no members");
  check_members(own, state->snapshot_index, own->node.core.inbox);
}

static void copy_flash(board_hardware *to, const board_hardware *from) {
  board_fit_slots(to, BOARD_SLOT_SECTORS);
  nor_init(&to->log, to->log_cells, BOARD_SECTOR, from->log.device.sector_count);
  to->log.is_encrypted = to->log.device.is_encrypted = from->log.is_encrypted;
  memcpy(to->log_cells, from->log_cells, BOARD_SECTOR * from->log.device.sector_count);
  memcpy(to->slot_cells, from->slot_cells, sizeof to->slot_cells);
}

static void check_twin(board *own) {
  static board twin;
  const mr_flash_log *log = &own->node.log, *found = &twin.node.log;
  const mr_deployment *deployment = &own->node.deployment;
  twin.id = own->id;
  twin.image = own->image;
  twin.durable = log->state;
  twin.may_lack_file = own->may_lack_file;
  copy_flash(&twin.hardware, &own->hardware);
  expect(own, start_node(&twin), twin.node.problem);
  check_start(&twin);
  expect(own, found->state.last == log->state.last && found->state.compacted == log->state.compacted,
         "a restart finds another log");
  expect(own, raft(&twin)->last == log->state.last, "a restart does not give the core all entries");
  expect(own, found->entry_bytes == log->entry_bytes, "it miscounts the room in its log");
  expect(own, log->state.last == 0 || found->origin == log->origin, "a restart finds another identity");
  if (raft(own)->written == raft(own)->last && raft(own)->snapshot_index == log->state.snapshot_index) {
    expect(own, raft(&twin)->last == raft(own)->last && raft(&twin)->last_term == raft(own)->last_term,
           "its flash and its core differ");
  }
  if (world.is_typed && version_of(&twin) == version_of(own) && !own->may_lack_file) {
    const mr_version *next = own->wasm.versions.next;
    expect(own, twin.wasm.versions.find(&twin.wasm, next->sha256) != NULL, "a restart does not find its next machine");
    const int is_decided =
        deployment->index != 0 && deployment->state != MR_DEPLOY_WAITING && !mr_needs_is_behind(&own->node);
    const int is_resumed = find_file(twin.node.deployment.sha256) == find_file(deployment->sha256);
    expect(own, !is_decided || is_resumed || twin.node.deployment.index > deployment->index,
           "a restart forgets the latest deployment");
  }
  if (!twin.node.deployment.is_stalled && !deployment->is_stalled && version_of(&twin) == world.version)
    own->may_lack_file = 0;
  mr_node_stop(&twin.node);
  count("work: trial starts from a copy of the flash", 1);
}

void check_flash(board *own) {
  const board_hardware *hardware = &own->hardware;
  const mr_flash_state *log = &own->node.log.state, *before = &own->durable;
  expect(own, hardware->log.violations + hardware->slot_flash.violations == 0, "it programs flash that is not erased");
  expect(own, log->term == raft(own)->saved_term && log->vote == raft(own)->saved_vote,
         "its term or its vote is not durable");
  expect(own, log->last >= raft(own)->durable && log->compacted <= log->snapshot_index, "its flash lacks entries");
  const int is_truncated = count("rare paths: truncated logs", log->last < before->last);
  const int has_new_start = log->snapshot_id != before->snapshot_id || log->compacted != before->compacted;
  const int is_amid_file =
      own->node.deployment.state == MR_DEPLOY_FETCHING && own->node.deployment.fetch.received > MR_FETCH_CHUNK;
  const int has_new_slot = writes_of(&hardware->slot_flash) != own->slot_writes && !is_amid_file;
  const int is_sampled = writes_of(&hardware->log) != own->log_writes && below(WRITES_PER_TWIN) == 0;
  if (own->node.deployment.is_stalled) own->may_lack_file = 1;
  const int is_changed = log->vote != before->vote || has_new_start || has_new_slot;
  const int is_delicate = (has_new_slot && own->node.upgrade.needs_snapshot) ||
                          (has_new_start && raft(own)->configuration_index > log->snapshot_index);
  if (is_truncated || is_sampled || (is_changed && below(CHANGES_PER_TWIN) == 0) || is_delicate) check_twin(own);
  own->durable = *log;
  own->log_writes = writes_of(&hardware->log);
  own->slot_writes = writes_of(&hardware->slot_flash);
}
