/*
 * Outages that take a plan, and that random faults would hardly ever line up: a power cut amid a near or a distant
 * timer, an erased board beside boards that have missed a command, and a learner that stays off. Each begins at rest.
 */
#include "world.h"

/* In ms: the usual time for which the valve of counter.ts opens, and the bound on closing it. */
#define VALVE_TIME 25000u
#define CLOSING_TIME 90000u
/* In ms: the bound on returning from a power cut, and catching up with a leader. */
#define RETURN_TIME 20000u

static void commit_command(board *own, uint32_t valve_time) {
  if (is_refused_tag(world.call_count + 1)) begin_read(own);
  world.valve_time = valve_time;
  await_call(begin_command(own));
  world.valve_time = 0;
}

/* Whether an application could switch an output on: its board has caught up with the leader, and trusts the time. */
static int trusts_state(board *own) {
  const board *head = leader();
  if (head == NULL || !is_up(own) || raft(own)->term != raft(head)->term || raft(own)->leader != head->id) return 0;
  return raft(own)->applied >= raft(head)->term_index && mr_node_is_time_settled(&own->node);
}

/* The valve's timer ends while the power is off. Until it has fired, no board may trust the state. */
void check_long_power_cut(void) {
  commit_command(leader(), VALVE_TIME);
  pass(below(3000));
  cut_all_power(HOUR, ONE_OF(0, VALVE_TIME / 2, 2 * VALVE_TIME));
  /* These keep the other timer set. */
  world.call_interval = ONE_OF(0, 100);
  const uint64_t deadline = board_time + CLOSING_TIME;
  for (int is_open = 1; is_open; pass(STEP)) {
    expect(NULL, board_time < deadline, "a timer never fires after a power cut");
    EACH_BOARD(each) {
      expect(each, !trusts_state(each) || !query(each, "isOpen"), "it trusts a timer that has ended in a power cut");
    }
    is_open = leader() == NULL || raft(leader())->applied < world.applied || query(leader(), "isOpen");
  }
  world.call_interval = 0;
  await_rest();
}

static void distrust_until(uint64_t end) {
  for (; board_time < end; pass(STEP)) {
    EACH_BOARD(each) expect(each, !trusts_state(each), "it waits less than an hour for the date");
  }
}

/* A timer is due in 30 days, and the date stays away. All boards wait for an hour, and no longer. */
void check_distant_timer(void) {
  commit_command(leader(), 30 * 24 * HOUR);
  pass(below(3000));
  cut_all_power(HOUR, 2 * HOUR);
  const uint64_t cut_at = board_time;
  /* Commands must neither end nor prolong the wait. */
  world.call_interval = ONE_OF(0, 100);
  distrust_until(cut_at + RETURN_TIME);
  /* Stepping through the hour would take longer than the rest of the run. For the boards, a skip is a long hang. */
  EACH_BOARD(each) each->hangs_until = cut_at + HOUR - RETURN_TIME;
  board_time = cut_at + HOUR - RETURN_TIME;
  distrust_until(cut_at + HOUR);
  pass(RETURN_TIME);
  EACH_BOARD(each) expect(each, !is_member(each) || trusts_state(each), "it waits more than an hour for the date");
  world.call_interval = 0;
  world.offline_until = 0;
  /* This replaces the distant timer. */
  commit_command(leader(), VALVE_TIME);
  await_rest();
}

/*
 * A minority misses a command. Then one of the other boards is erased and keeps its id, and returns with that minority.
 * If they elect a leader, history.c or calls.c finds that the command is lost.
 */
void check_erased_voter(void) {
  board *voters[BOARDS] = {leader()};
  uint32_t voter_count = 1;
  EACH_BOARD(each) {
    if (each != leader() && is_member(each)) voters[voter_count++] = each;
  }
  const uint32_t minority = (voter_count - 1) / 2, majority = voter_count - minority;
  for (uint32_t i = majority; i < voter_count; i++) switch_off(voters[i], 3000);
  commit_command(leader(), 0);
  board *erased = voters[below(majority)];
  for (uint32_t i = 0; i < majority; i++) switch_off(voters[i], 15000);
  erase_log(erased);
  count("outages: erased boards that had joined", erased->id > world.initial_members);
  count("outages: erased initial members", erased->id <= world.initial_members);
  world.call_interval = 20;
  pass(15000);
  world.call_interval = 0;
  await_rest();
}

/* A learner that is never on must not make the leader wear its flash with early snapshots. It ends the run. */
void check_absent_learner(void) {
  board *own = leader();
  uint32_t room = UINT32_MAX;
  if (mr_node_add(&own->node, UINT32_MAX, address_of(UINT16_MAX), 0) != METALRAFT_STATUS_OK) return;
  count("outages: learners that are never on", 1);
  EACH_BOARD(each) {
    if (is_member(each) && each->node.log.entry_limit < room) room = each->node.log.entry_limit;
  }
  for (uint32_t left = 100; left > 0; left--) {
    const mr_flash_log *log = &own->node.log;
    const uint64_t snapshots = own->node.counts.snapshots;
    const int is_nearly_due = log->entry_bytes + 2 * MR_NODE_MESSAGE > room / 2 ||
                              log->state.last - log->state.compacted + 4 > MR_FLASH_ENTRIES / 2;
    commit_command(own, 0);
    expect(own, is_nearly_due || own->node.counts.snapshots == snapshots, "it takes a snapshot that no voter needs");
  }
}
