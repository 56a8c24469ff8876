/*
 * The one history of the cluster. The first board to apply an entry is checked against a model, and all others against
 * that board.
 */
#include "crc32c.h"
#include "world.h"

/* Digests by index; 0 if not known. Only the entries that reach the machine have a state. */
static uint32_t entries[MAX_INDEX], states[MAX_INDEX], members[MAX_INDEX];

typedef struct digest_writer {
  metalraft_writer writer;
  uint64_t digest;
} digest_writer;

/* States have whole words. A CRC of each would take half of a run. */
static void digest_piece(metalraft_writer *writer, const void *bytes, uint32_t length) {
  uint64_t digest = ((digest_writer *)writer)->digest;
  for (uint32_t at = 0; at + 4 <= length; at += 4) digest = digest * 33 + mr_get_u32((const uint8_t *)bytes + at);
  ((digest_writer *)writer)->digest = digest;
}

static void agree(const board *own, uint32_t *known, uint64_t digest, const char *flaw) {
  if (*known == 0) *known = (uint32_t)(digest % UINT32_MAX + 1);
  expect(own, *known == digest % UINT32_MAX + 1, flaw);
}

static void check_state(const board *own, uint64_t index) {
  digest_writer state = {{digest_piece}, 0};
  while (index > 0 && entries[index] == 0) index--;
  own->machine.snapshot(own->machine.context, &state.writer);
  if (index > 0)
    agree(own, &states[index], state.digest, "its state differs from that of another board at the same index");
}

static void model_command(const board *own, uint32_t tag, int32_t code) {
  expect(own, tag <= world.call_count, "it applies a command that nobody has submitted");
  call *command = &world.calls[tag];
  if (count("rare paths: commands below their session's floor", code == METALRAFT_CODE_STALE)) return;
  if (count("rare paths: commands of an evicted session", code == METALRAFT_CODE_FORGOTTEN)) return;
  expect(own, (code != 0) == is_refused_tag(tag), "a command has the wrong code");
  if (count("rare paths: commands that are in the log twice", command->index != 0)) return;
  expect(own, !command->is_complete || command->outcome == METALRAFT_UNKNOWN, "a command runs after a definite error");
  world.total += code == 0;
  command->index = world.applied;
  command->code = code;
  command->total = world.total;
}

static void model_switch(board *own) {
  const mr_version *file = find_file(own->wasm.running->version.sha256);
  trace(own, "entry %u switches to version %u", (unsigned)world.applied, file->number);
  world.version++;
  expect(own, file == file_of(world.version, 0) && query(own, "migrated") == world.version - world.first_version,
         "a migration has not run once");
  expect(own, file == world.deployed || world.flashed == world.version,
         "it switches to a file that the operator has withdrawn");
  EACH_BOARD(each) {
    const uint8_t *member = mr_node_member(&own->node, each->id);
    if (each == own || member == NULL || raft(own)->configuration_index > world.applied) continue;
    /* Flashing or a damaged slot may have taken from the leader the file that a learner needs. */
    const int lacks_file = world.flashed == world.version || own->damaged_version == world.version - 1;
    const int may_lag = (mr_member_roles(member) & METALRAFT_MEMBER_ROLE_LEARNER) != 0 && lacks_file;
    expect(each, may_lag || each->prepared >= world.version, "the switch has not waited for it");
  }
  count("work: switches to the next machine", 1);
  world.deployed = NULL;
}

static void check_date(board *own, const call *command) {
  const uint64_t time = own->wasm.status.time;
  const int is_guess = time >= EPOCH && time + HOUR / 2 < command->date;
  count("rare paths: commands with a guessed date", is_guess);
  expect(own, !query(own, "isDated") || (time >= EPOCH && !is_guess), "hasDate() is true of a guessed time");
}

/* `due` is the time of the timer before the entry. */
static void model_typed_entry(board *own, const uint8_t *entry, uint32_t length, uint64_t due) {
  const uint64_t stamp = mr_get_u64(entry + METALRAFT_ENVELOPE_TIME) & ~METALRAFT_TIME_IS_DATE;
  if (version_of(own) != world.version) {
    model_switch(own);
  } else if (!mr_is_switch(entry, length)) {
    expect(own, stamp <= board_time + (world.has_dates && stamp >= EPOCH ? world.date_offset : 0),
           "a timestamp is from the future");
    expect(own, !count("work: timers", length == METALRAFT_ENVELOPE_BYTES) || stamp >= due,
           "a timer fires before it is due");
    if (tag_of(entry, length) != 0) check_date(own, &world.calls[tag_of(entry, length)]);
  } else if (mr_get_u64(entry + MR_SWITCH_INDEX) == 0) {
    const mr_version *file = find_file(entry + MR_SWITCH_SHA256);
    /* A withdrawal that the switch has overtaken means nothing. */
    if (file != file_of(world.version - 1, 0)) world.deployed = file;
    trace(own, "entry %u deploys version %u", (unsigned)world.applied, file->number);
  }
  count("rare paths: entries that pad the log",
        mr_is_switch(entry, length) && mr_get_u64(entry + MR_SWITCH_INDEX) == UINT64_MAX);
}

static board *owner_of(void *machine) { return world.is_typed ? BOARD_OF(machine, wasm) : BOARD_OF(machine, plain); }

static int32_t watched_apply(void *context, uint64_t index, const uint8_t *entry, uint32_t length,
                             metalraft_buffer *result) {
  board *own = owner_of(context);
  const uint64_t due = own->wasm.status.due;
  const int32_t code = own->machine.apply(context, index, entry, length, result);
  if (code < 0 || !is_up(own)) return code;
  expect(own, index < MAX_INDEX, "the log grows without end");
  expect(own, index > world.applied || entries[index] != 0, "it applies an entry that another board has skipped");
  agree(own, &entries[index], mr_crc32c((uint32_t)code, entry, length),
        "its entry or its code differs from that of another board");
  check_state(own, index);
  if (index <= world.applied) return code;
  world.applied = index;
  if (tag_of(entry, length) != 0) model_command(own, tag_of(entry, length), code);
  if (world.is_typed) model_typed_entry(own, entry, length, due);
  expect(own, query(own, "total") == world.total, "a command is lost, or has run twice");
  return code;
}

static int32_t watched_restore(void *context, metalraft_reader *reader) {
  board *own = owner_of(context);
  const int32_t code = own->machine.restore(context, reader);
  if (code == 0 && is_up(own)) check_state(own, own->node.log.state.snapshot_index);
  return code;
}

/* A leader proposes the switch that it has rehearsed. An unapplied entry could make the real migration fail. */
static int32_t watched_rehearse(void *context, uint64_t index, uint8_t entry[METALRAFT_SWITCH_BYTES]) {
  board *own = owner_of(context);
  expect(own, !is_up(own) || (raft(own)->applied == raft(own)->last && index == raft(own)->last + 1),
         "it proposes a switch before its log is applied");
  return own->machine.extension->rehearse(context, index, entry);
}

void watch_machine(board *own) {
  own->watched = own->machine;
  own->watched.apply = watched_apply;
  own->watched.restore = watched_restore;
  if (!world.is_typed) return;
  own->watched_extension = *own->machine.extension;
  own->watched_extension.rehearse = watched_rehearse;
  own->watched.extension = &own->watched_extension;
}

void check_members(const board *own, uint64_t index, const uint8_t *configuration) {
  const uint32_t length = mr_configuration_length(configuration, METALRAFT_BOARD_CONFIGURATION);
  const uint32_t digest = mr_crc32c(0, configuration, length);
  agree(own, &members[index], digest, "its members differ from those of another board or snapshot at the same index");
  if (index < world.members_index) return;
  world.members_index = index;
  memcpy(world.members, configuration, length);
}

void check_history(board *own) {
  static uint32_t origin;
  const metalraft_node *state = raft(own);
  /* The core counts a switch as applied even if the board has stalled at it, for lack of the file. */
  const int awaits_file = own->node.deployment.is_stalled && own->node.deployment.switch_index != 0;
  const uint64_t applied = awaits_file ? own->node.deployment.switch_index - 1 : state->applied;
  if (applied > world.applied) world.applied = applied;
  if (state->applied > 0)
    agree(own, &origin, own->node.log.origin & ~MR_ORIGIN_IDS, "its cluster's identity differs from the first");
  if (!own->node.deployment.is_stalled && below(16) == 0) check_state(own, state->applied);
  if (state->members == 0 || state->configuration_index > state->applied) return;
  uint64_t index = state->applied;
  do check_members(own, index, mr_node_configuration(&own->node));
  while (index > state->configuration_index && index > state->snapshot_index && members[--index] == 0);
}
