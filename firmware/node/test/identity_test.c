/*
 * The cluster's identity (origin.c), by seeds. A cluster is bootstrapped while datagrams are lost, leaders are cut off, power fails in the
 * middle of writes, and boards start on flash that stores no identity. No two boards may ever have different final identities, and
 * in the end all have one. Then the same members are founded again, and must refuse a board of the first founding.
 *
 *   metalraft-identity-test [SEEDS]
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster.h"
#include "random.h"

#define MEMBERS 3u
#define DEFAULT_SEEDS 60u
#define SECTORS 16u
#define FINAL 0x8000u
/* In heartbeats. */
#define FAULTY_BEATS 150u
#define CALM_BEATS 100u

static uint64_t seed, random_state;
static uint32_t loss, isolated, muted;
static unsigned rejections, rivalries, blank_foundings;

static uint32_t below(uint32_t count) { return mr_random(&random_state) % count; }

static void expect(int holds, const char *what) {
  if (holds) return;
  fprintf(stderr, "seed %lu: ", (unsigned long)seed);
  cluster_give_up(what);
}

static const metalraft_node *state_of(uint32_t id) { return cluster_board(id)->core.state; }

static uint32_t identity_of(uint32_t id) { return cluster_board(id)->log.origin & 0xffffu; }

static uint32_t copies(uint32_t from, uint32_t to, const uint8_t *datagram) {
  (void)datagram;
  if (from == isolated || to == isolated || from == muted || below(100) < loss) return 0;
  return below(10) == 0 ? 2 : 1;
}

static void count_refusals(uint32_t id, const char *line) {
  (void)id;
  rejections += strstr(line, "is refused: it was created apart from this node. Erase the log") != NULL;
}

static void ignore(void *context, const mr_completion *completion) { (void)context, (void)completion; }

static void restart(uint32_t id, int lacks_origin) {
  cluster_restart(id);
  if (lacks_origin) mr_flash_log_set_origin(&cluster_board(id)->log, 0);
}

static void run(uint32_t beats) {
  for (; beats > 0; beats--) {
    cluster_pass();
    cluster_settle();
  }
}

static void check_identities(int may_lack_origin) {
  uint32_t seen = 0;
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    if (!cluster_has_power(id)) continue;
    /* Without commands, such a log has at most one entry from each term. */
    const int is_tentative = identity_of(id) != 0 && (identity_of(id) & FINAL) == 0;
    expect(may_lack_origin || !is_tentative || state_of(id)->last <= state_of(id)->term, "a board without a final identity has a command");
    if ((identity_of(id) & FINAL) == 0) continue;
    expect(seen == 0 || seen == identity_of(id), "two boards have different final identities");
    seen = identity_of(id);
  }
}

/* Single ticks, so that faults come between the messages of an election and of the first commit. */
static void run_with_faults(int may_lack_origin) {
  uint32_t first_leaders = 0;
  int has_rivals = 0;
  for (uint32_t step = 0; step < 8 * FAULTY_BEATS; step++) {
    const uint32_t id = 1 + below(MEMBERS);
    if (step % 8 == 0) cluster_pass();
    cluster_tick(id);
    if (!cluster_has_power(id)) restart(id, 0);
    if (state_of(id)->role == METALRAFT_ROLE_LEADER && identity_of(id) != 0 && (identity_of(id) & FINAL) == 0) {
      has_rivals |= first_leaders != 0 && first_leaders != identity_of(id);
      first_leaders = identity_of(id);
      if (below(4) != 0) isolated = id;
    }
    if (below(150) == 0) isolated = below(2) * id;
    if (below(100) == 0) cluster_cut_power(id, 1 + below(4));
    if (below(150) == 0) restart(id, may_lack_origin && below(3) == 0);
    if (below(3) == 0 && state_of(id)->leader != 0) mr_node_submit(cluster_board(id), (const uint8_t *)"?", 1, ignore, NULL);
    check_identities(may_lack_origin);
  }
  rivalries += (unsigned)has_rivals;
}

static uint32_t expect_one_cluster(void) {
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    expect((identity_of(id) & FINAL) != 0 && identity_of(id) == identity_of(1), "a board lacks the final identity");
    expect(state_of(id)->leader != 0 && state_of(id)->commit == state_of(1)->commit, "a board is left out");
  }
  expect(rejections == 0, "a member is refused");
  return identity_of(1);
}

static void start_blank(uint32_t id, int lacks_origin) {
  cluster_start(id, MEMBERS, SECTORS);
  restart(id, lacks_origin);
}

/* Founds a cluster. Returns its identity. */
static uint32_t found(int may_lack_origin) {
  int all_lack_origin = 1;
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    start_blank(id, may_lack_origin && below(3) != 0);
    all_lack_origin &= cluster_board(id)->log.origin == 0;
  }
  blank_foundings += (unsigned)all_lack_origin;
  loss = 10 * below(4);
  run_with_faults(may_lack_origin);
  loss = isolated = 0;
  for (uint32_t id = 1; id <= MEMBERS; id++) {
    restart(id, 0);
    run(below(30));
  }
  run(CALM_BEATS);
  return expect_one_cluster();
}

static void run_seed(void) {
  random_state = seed * UINT64_C(0x9e3779b97f4a7c15);
  rejections = muted = 0;
  cluster_open();
  cluster_draw_from(&random_state);
  cluster_log_to(count_refusals);
  cluster_disturb(copies);
  const uint32_t first = found(seed % 2 == 0);

  /* An erased board gets the identity back. The others restart, because a leader remembers what it had acknowledged. */
  cluster_remove(MEMBERS);
  start_blank(MEMBERS, 0);
  for (uint32_t id = 1; id < MEMBERS; id++) restart(id, 0);
  run(CALM_BEATS);
  expect(expect_one_cluster() == first, "the identity has changed");

  const uint32_t stranger = 1 + below(MEMBERS);
  const uint64_t last = state_of(stranger)->last;
  cluster_shelve(stranger);
  for (uint32_t id = 1; id <= MEMBERS; id++) cluster_remove(id);
  if (found(seed % 4 == 0) != first) {
    loss = 10 * below(3);
    /* Its addresses may lead nowhere. */
    muted = below(2) * stranger;
    cluster_unshelve(stranger);
    for (uint32_t beat = 0; beat < CALM_BEATS; beat++) {
      run(1);
      expect(state_of(stranger)->leader == 0 && state_of(stranger)->last == last, "a board of another founding is admitted");
    }
    expect(rejections > 0, "nobody says why a board is refused");
  }
  cluster_close();
}

int main(int count, char **arguments) {
  const unsigned long seeds = count > 1 ? strtoul(arguments[1], NULL, 10) : DEFAULT_SEEDS;
  for (seed = 1; seed <= seeds; seed++) run_seed();
  printf("%lu seeds: %u with rival first leaders, %u begun without identities\n", seeds, rivalries, blank_foundings);
  return 0;
}
