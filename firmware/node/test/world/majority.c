/*
 * The promise that a bare majority is enough. At random moments amid the faults, the process forks. The copy heals only
 * a majority of the voters, keeps the other boards off, deaf or mute, and demands a command through each board of that
 * majority. The original waits for the verdict, and goes on as if nothing had happened.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "random.h"
#include "world.h"

/* In ms: the bound on serving all boards of the majority. */
#define SERVICE_TIME 60000u
#define FOR_GOOD UINT64_MAX
/* The mean steps between two trials; and the same while a member's log is empty, which seldom lasts. */
#define TRIAL_INTERVAL 3000u
#define TRIAL_INTERVAL_IF_EMPTY 100u

/* A set of boards: a bit for each position in world.boards. */
typedef uint32_t board_set;

/* The exit status of a trial. A broken rule ends it with 1. */
typedef enum verdict { SERVED = 10, NO_MAJORITY, UNFINISHED_START } verdict;

static board_set bit_of(const board *own) { return 1u << (own - world.boards); }

/* Whether a set has a majority of the members with this role, if there are any. */
static int outnumbers(board_set set, const uint8_t *members, uint32_t role) {
  uint32_t all = 0, within = 0;
  for (uint32_t i = 0; i < mr_configuration_count(members); i++) {
    const uint8_t *member = mr_configuration_at(members, i);
    if ((mr_member_roles(member) & role) == 0) continue;
    all++;
    EACH_BOARD(each) within += (set & bit_of(each)) != 0 && each->id == mr_member_id(member);
  }
  return all == 0 || 2 * within > all;
}

static int is_quorum(board_set set, const uint8_t *members) {
  return outnumbers(set, members, METALRAFT_MEMBER_ROLE_VOTER) &&
         outnumbers(set, members, METALRAFT_MEMBER_ROLE_OUTGOING);
}

/* Whether a set is a majority of the committed members, and of all members that may yet be committed. */
static int is_majority(board_set set) {
  EACH_BOARD(each) {
    const int has_change = is_up(each) && raft(each)->configuration_index > world.members_index;
    if (has_change && !is_quorum(set, mr_node_configuration(&each->node))) return 0;
  }
  return is_quorum(set, (const uint8_t *)world.members);
}

/* Leaves out boards in a random order, as long as the rest is a majority. */
static board_set draw_majority(void) {
  board_set set = (1u << BOARDS) - 1;
  for (board_set untried = set; untried != 0;) {
    const board_set bit = bit_of(any_board()) & untried;
    untried &= ~bit;
    if (is_majority(set & ~bit)) set &= ~bit;
  }
  return set;
}

static void keep_away(board *own) {
  enum { DEAF, MUTE, OFF };
  const uint32_t way = ONE_OF(DEAF, MUTE, OFF, OFF);
  trace(own, "stays %s", way == DEAF ? "deaf" : way == MUTE ? "mute" : "off");
  EACH_BOARD(other) {
    if (way == DEAF) other->cut_until[own - world.boards] = FOR_GOOD;
    if (way == MUTE) own->cut_until[other - world.boards] = FOR_GOOD;
  }
  if (way != OFF) return;
  switch_off(own, 0);
  own->starts_at = FOR_GOOD;
}

static int is_served(board *own) {
  const call *command = begin_command(own);
  while (!command->is_complete) pass(STEP);
  if (command->outcome != METALRAFT_DONE) pass(200);
  return command->outcome == METALRAFT_DONE;
}

/* Whether a board of the set has lost a file that the others run only as a part of a flashed one, or no longer. */
static int lacks_source(board_set set) {
  EACH_BOARD(each) {
    if ((set & bit_of(each)) == 0 || !each->may_lack_file || !each->node.deployment.is_stalled) continue;
    int has_source = 0;
    EACH_BOARD(other) {
      const mr_version *file = &other->wasm.running->version;
      if ((set & bit_of(other)) == 0 || file->length == 0) continue;
      has_source |= memcmp(file->sha256, each->wasm.missing, MR_SHA256_BYTES) == 0;
    }
    if (!has_source) return 1;
  }
  return 0;
}

/* Whether an initial member of the set never got an entry. It looks like an erased one, so it does not vote. */
static int lacks_first_entry(board_set set) {
  EACH_BOARD(each) {
    if ((set & bit_of(each)) != 0 && each->id <= world.initial_members && each->durable.last == 0) return 1;
  }
  return 0;
}

static verdict run_trial(void) {
  end_faults();
  world.call_interval = 0;
  /* Boards that are on stay on: a restart would cure some stalls. */
  EACH_BOARD(each) {
    if (is_up(each)) continue;
    switch_off(each, 0);
    switch_on(each);
  }
  const board_set set = draw_majority();
  EACH_BOARD(each) {
    if ((set & bit_of(each)) == 0) keep_away(each);
  }
  const uint64_t deadline = board_time + SERVICE_TIME;
  EACH_BOARD(each) {
    if ((set & bit_of(each)) == 0) continue;
    do {
      /* A change that was on its way may yet remove this board, or promote one that is away. */
      if (!is_majority(set) || mr_configuration_find((const uint8_t *)world.members, each->id) == NULL)
        return NO_MAJORITY;
      if (board_time >= deadline && lacks_source(set)) return NO_MAJORITY;
      if (board_time >= deadline && leader() == NULL && lacks_first_entry(set)) return UNFINISHED_START;
      expect(each, board_time < deadline, "it is part of a healthy majority, and its commands fail");
    } while (!is_served(each));
  }
  return SERVED;
}

static int has_empty_member(void) {
  EACH_BOARD(each) {
    const int is_empty = each->durable.last == 0 && world.applied > 0;
    if (is_empty && mr_configuration_find((const uint8_t *)world.members, each->id) != NULL) return 1;
  }
  return 0;
}

void try_majority(void) {
  /* Not the run's generator, so that the trials do not change what a seed does. */
  static uint64_t random_state = 1;
  int status;
  if (world.fault_interval == 0 || world.members[0] == 0) return;
  random_state += world.applied;
  if (mr_random(&random_state) % (has_empty_member() ? TRIAL_INTERVAL_IF_EMPTY : TRIAL_INTERVAL) != 0) return;
  trace(NULL, "a trial of a bare majority begins");
  const pid_t copy = fork();
  if (copy == 0) _exit(run_trial());
  expect(NULL, copy > 0 && waitpid(copy, &status, 0) == copy && WIFEXITED(status), "a trial crashes, or cannot begin");
  if (WEXITSTATUS(status) < SERVED) exit(1);
  trace(NULL, "the trial ends, and the run goes on from here");
  count("bare majorities: served", WEXITSTATUS(status) == SERVED);
  count("bare majorities: ended by a change of members or a lost file", WEXITSTATUS(status) == NO_MAJORITY);
  count("bare majorities: without a leader amid the first start", WEXITSTATUS(status) == UNFINISHED_START);
}
