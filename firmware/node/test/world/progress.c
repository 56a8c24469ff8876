/*
 * The promises for a time without faults: the cluster recovers by itself, serves every member promptly, rests, and
 * takes any task.
 */
#include "world.h"

/*
 * In ms: the bound on a recovery, the longest delay of a datagram, and the time for a call, which allows no repeated
 * request.
 */
#define RECOVERY_TIME 60000u
#define MAX_DELAY 6000u
#define CALL_TIME (8 * STEP)
/* In ms: the bound on finding a member that has moved. */
#define SEARCH_TIME 2000u

int is_member(const board *own) { return mr_node_member(&leader()->node, own->id) != NULL; }

/* A board may have been erased while its request to join was on the way. */
static void remove_erased_members(void) {
  for (uint32_t i = 0; leader() != NULL && i < raft(leader())->members; i++) {
    const uint32_t id = mr_member_id(mr_node_member_at(&leader()->node, i));
    int exists = 0;
    EACH_BOARD(each) exists |= each->id == id;
    if (!exists) remove_member(id);
  }
}

/*
 * A board that is flashed with the next version has the running one only as a part of that file, and cannot pass it on.
 */
static int leader_lacks_file(void) {
  return world.is_typed && leader() != NULL && leader()->wasm.running->version.length == 0;
}

static void finish_flashing(void) {
  EACH_BOARD(each) flash(each, world.flashed);
}

/* A pending deployment takes precedence over flashing, even if its migration fails. The manual says how to end it. */
static void deploy_flashed_file(void) {
  const int is_failing = world.deployed != NULL && world.deployed == file_of(world.version + 1, 1);
  if (is_failing && world.flashed > world.version) deploy(file_of(world.flashed, 0));
}

/*
 * A board with a damaged slot may return after the others have dropped that file. Its log line tells the operator to
 * erase it.
 */
static void erase_stranded_boards(void) {
  EACH_BOARD(each) {
    const int lacks_file = is_up(each) && each->node.deployment.is_stalled && each->node.deployment.switch_index == 0;
    if (lacks_file && find_file(each->wasm.missing)->number < world.version) erase(each);
  }
}

/* The first thing that keeps a board from rest; NULL if there is none. */
static const char *unfinished(const board *own) {
  if (leader() == NULL || !is_up(own)) return "no leader is elected";
  const uint8_t *member = mr_node_member(&leader()->node, own->id);
  const mr_deploy_state state = own->node.deployment.state;
  if (own->node.join.state != MR_JOIN_IDLE) return "its request to join never ends";
  if (member == NULL) return NULL;
  if (own->node.deployment.is_stalled || state == MR_DEPLOY_FETCHING) return "it never gets its file";
  if (raft(own)->applied != raft(leader())->last || raft(own)->leader != leader()->id) return "it does not catch up";
  if (mr_member_roles(member) != METALRAFT_MEMBER_ROLE_VOTER) return "it does not become a voter";
  if (state == MR_DEPLOY_READY &&
      find_file(own->wasm.newest->version.sha256) == file_of(own->wasm.newest->version.number, 0)) {
    return "its deployment never ends";
  }
  if (!world.has_key && version_of(own) < world.flashed) return "it does not switch, although all boards are flashed";
  if (!mr_node_is_time_settled(&own->node)) return "its time does not settle";
  return mr_machine_status(&own->node)->due == UINT64_MAX ? NULL : "its timer never fires";
}

void await_rest(void) {
  const uint64_t deadline = board_time + RECOVERY_TIME;
  for (int is_busy = 1; is_busy;) {
    remove_erased_members();
    const int is_slow = board_time + RECOVERY_TIME / 2 == deadline;
    if (is_slow && leader_lacks_file()) deploy_flashed_file();
    if ((is_slow && leader_lacks_file()) || !world.has_key) finish_flashing();
    if (is_slow) erase_stranded_boards();
    pass(200);
    is_busy = 0;
    EACH_BOARD(each) {
      is_busy |= unfinished(each) != NULL;
      expect(each, unfinished(each) == NULL || board_time < deadline, unfinished(each));
    }
  }
}

int await_call(const call *begun) {
  while (!begun->is_complete && board_time < begun->began_at + 1000) pass(STEP);
  expect(begun->caller, begun->is_complete && begun->outcome == METALRAFT_DONE, "a call fails without any fault");
  return board_time <= begun->began_at + CALL_TIME;
}

static int has_prompt_calls(board *own) {
  if (is_refused_tag(world.call_count + 1)) begin_read(own);
  const int is_prompt = await_call(begin_command(own));
  return await_call(begin_read(own)) && is_prompt;
}

/* A single call may be slow, for example because it has to renew its session. */
static void check_calls(board *own) {
  for (uint32_t tries = 1; !has_prompt_calls(own); tries++)
    expect(own, tries < 4, "its calls are slow without any fault");
}

/* A command sets the timer, which fires on time despite further commands and a change of the leader. */
static void check_timer(void) {
  board *own = leader();
  const uint64_t set_at = board_time;
  has_prompt_calls(own);
  expect(own, !world.has_dates || own->wasm.status.time == world.date_offset + set_at, "a timestamp is not the date");
  expect(own, version_of(own) == 1 || query(own, "isDated") == (uint32_t)world.has_dates, "hasDate() is wrong");
  while (board_time < set_at + ALARM_DELAY / 2) check_calls(own);
  metalraft_transfer(&own->node.core, mr_node_now(&own->node), any_board()->id);
  own->ticks_at = 0;
  for (uint64_t due = set_at + ALARM_DELAY; own->wasm.status.due != UINT64_MAX; pass(STEP)) {
    const int is_ready = leader() != NULL && raft(leader())->transfer_target == 0 &&
                         raft(leader())->commit >= raft(leader())->term_index;
    if (!is_ready && due < board_time + MR_RPC_REPEAT && board_time < set_at + RECOVERY_TIME)
      due = board_time + MR_RPC_REPEAT;
    expect(own, board_time <= due + 2 * CALL_TIME, "a timer fires late");
  }
  expect(own, board_time >= set_at + ALARM_DELAY, "a timer fires early");
}

void check_recovery(void) {
  end_faults();
  world.call_interval = 0;
  pass(MAX_DELAY);
  await_rest();
  for (const call *each = world.calls + 1; each <= world.calls + world.call_count; each++) {
    expect(each->caller, each->is_complete, "a call never completes");
  }
  EACH_BOARD(each) {
    if (is_member(each)) check_calls(each);
  }
  await_rest();
  const uint64_t applied = world.applied;
  pass(2000);
  expect(NULL, world.applied == applied, "an idle cluster writes entries");
  if (world.is_typed) check_timer();
  await_rest();
}

/*
 * A move is a fault that outlasts its round: the log may give a new board the leader's former address, where no
 * handshake succeeds.
 */
static int must_find_leader(board *own) {
  const board *head = leader();
  if (head == NULL || !world.has_key || head->hardware.host <= BOARDS || mr_aead_has_session(&own->aead, head->id))
    return 0;
  return mr_peers_at(&own->hardware.peers, head->hardware.host, BOARD_PORT) != head->id;
}

static void replace(board *own) {
  const uint64_t deadline = board_time + RECOVERY_TIME;
  for (; !is_removed(own); pass(100)) {
    expect(own, board_time < deadline && leader() != NULL, "it cannot be removed");
    remove_member(own->id);
  }
  erase(own);
  for (pass(STEP); !is_member(own) || raft(own)->applied < raft(leader())->last; pass(100)) {
    expect(own, board_time < deadline, "it cannot join");
    join(own);
  }
  for (const uint64_t end = board_time + SEARCH_TIME; must_find_leader(own); pass(STEP)) {
    expect(own, board_time < end, "it does not find a leader that has moved");
    count("rare paths: steps in which a new board searches for its leader", 1);
  }
  check_calls(own);
}

static board *any_follower(void) { return &world.boards[(leader() - world.boards + 1 + below(BOARDS - 1)) % BOARDS]; }

/* Sends a request to the leader as a Node member would, on a lane that boards do not use. */
static void request(board *own, uint8_t kind, const uint8_t *payload, uint32_t length) {
  static uint32_t number;
  mr_wire_send_rpc(&own->node, &(mr_rpc){.kind = kind,
                                         .peer = leader()->id,
                                         .term = raft(own)->term,
                                         .lane = 1,
                                         .number = ++number,
                                         .payload = payload,
                                         .length = length});
  await_rest();
}

static void check_requests(void) {
  uint8_t payload[8 + METALRAFT_BOARD_CONFIGURATION];
  board *own = any_follower();
  const uint64_t term = raft(own)->term;
  mr_put_u32(payload, own->id);
  request(own, MR_RPC_TRANSFER, payload, 4);
  expect(own, raft(own)->term > term, "its request for the leadership is ignored");
  own = any_follower();
  const uint8_t *members = mr_node_configuration(&own->node);
  const uint32_t is_outdated = below(2);
  mr_put_u64(payload, raft(leader())->configuration_index - is_outdated);
  memcpy(payload + 8, members, mr_configuration_length(members, METALRAFT_BOARD_CONFIGURATION));
  request(own, MR_RPC_RECONFIGURE, payload, 8 + mr_configuration_remove(payload + 8, own->id));
  expect(own, is_outdated ? is_member(own) : is_removed(own),
         "its request to leave is ignored, or is granted although it is outdated");
}

void check_tasks(void) {
  const uint32_t next = world.version + 1;
  if (world.is_typed && world.has_key) {
    expect(leader(), deploy(file_of(next, 0)), "it refuses a deployment");
    await_rest();
    expect(NULL, world.version == next, "a deployment is ignored");
  }
  EACH_BOARD(each) {
    if (is_member(each)) continue;
    if (below(2) && !each->node.deployment.is_stalled) add(each);
    else replace(each);
    await_rest();
    expect(each, is_member(each), "it cannot be added");
  }
  check_requests();
  /* More members come and go under one leader than any of its tables has room for. */
  for (uint32_t left = count("operator: long series of replacements", below(8) == 0) * (MR_NODE_LANES + 2); left > 0;
       left--) {
    replace(any_follower());
  }
  await_rest();
}
