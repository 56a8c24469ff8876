/* The application on each board: its commands and reads, and the truth of their outcomes. */
#include "world.h"

/* In ms, as node.h promises. A forwarded command is given up when its next repeat is due. */
#define CALL_TIMEOUT (5000u + MR_RPC_REPEAT)

static call *begin(board *own) {
  expect(own, ++world.call_count < MAX_CALLS, "the run has too many calls");
  world.calls[world.call_count] = (call){.caller = own, .began_at = board_time, .date = world.date_offset + board_time,
                                         .total = world.total};
  own->ticks_at = 0;
  return &world.calls[world.call_count];
}

/* Returns whether the call is done. */
static int complete(call *ended, const mr_completion *completion) {
  const board *own = ended->caller;
  const int is_in_time = board_time <= ended->began_at + CALL_TIMEOUT + STEP || board_time <= own->hangs_until + STEP;
  expect(own, !ended->is_complete, "a call completes twice");
  expect(own, is_in_time || !is_up(own), "a call outlasts its timeout");
  ended->is_complete = 1;
  ended->outcome = is_up(own) ? completion->outcome : METALRAFT_UNKNOWN;
  return ended->outcome == METALRAFT_DONE;
}

static void command_done(void *context, const mr_completion *completion) {
  call *command = context;
  board *own = command->caller;
  if (!count("work: commands that are done", complete(command, completion))) {
    count("work: commands with an unknown outcome", command->outcome == METALRAFT_UNKNOWN);
    if (count("work: commands with a definite error", command->outcome == METALRAFT_NOT_DONE)) {
      expect(own, command->index == 0, "a command has run, and gets a definite error");
    }
    return;
  }
  const uint32_t length = command->code != 0 ? 0 : world.is_typed ? 4 : METALRAFT_RESULT_BYTES;
  expect(own, command->index != 0, "a command is done, and has not run");
  /* A repeat has the index of its own entry. */
  expect(own, world.is_typed ? completion->index >= command->index : completion->index == command->index,
         "a command gets a wrong index");
  expect(own, completion->code == command->code && completion->length == length,
         "a command gets a wrong code or length");
  for (uint32_t at = 0; at < length; at += 4) {
    expect(own, mr_get_u32(completion->result + at) == command->total, "a command gets a wrong result");
  }
  const call *other = own->last_done;
  expect(own, other == NULL || (other < command) == (other->index < command->index),
         "its commands take effect out of order");
  own->last_done = command;
}

static void read_done(void *context, const mr_completion *completion) {
  call *read = context;
  if (!count("work: reads", complete(read, completion))) return;
  expect(read->caller, query(read->caller, "total") >= read->total, "a read is stale");
}

static const mr_completion refused = {.outcome = METALRAFT_NOT_DONE};

const call *begin_command(board *own) {
  uint8_t bytes[MR_NODE_MESSAGE];
  call *command = begin(own);
  const int32_t status =
      mr_node_submit(&own->node, bytes, encode_command(own, world.call_count, bytes), command_done, command);
  if (status != METALRAFT_STATUS_OK) command_done(command, &refused);
  return command;
}

const call *begin_read(board *own) {
  call *read = begin(own);
  count("rare paths: reads at a deposed leader",
        raft(own)->role == METALRAFT_ROLE_LEADER && raft(own)->last < world.applied);
  count("rare paths: reads at a board that lacks its file", own->node.deployment.is_stalled);
  if (mr_node_read(&own->node, METALRAFT_READ_KIND_INDEX, read_done, read) != METALRAFT_STATUS_OK)
    read_done(read, &refused);
  return read;
}
