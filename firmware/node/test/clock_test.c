/*
 * A timer of 600 heartbeats, while boards join, restart and lead with other clocks. Each scenario prints when it has fired.
 * Then boards lose power, and each scenario prints when the time is settled again.
 * Last, they leave and return in every order, and none may trust a timer that ended meanwhile.
 *
 *   metalraft-clock-test tally-1.wasm tally-2.wasm
 */
#include <stdio.h>

#include "tally.h"

/* In heartbeats. */
#define SECOND (1000u / CLUSTER_HEARTBEAT)
#define MAX_BEATS 2000u
/* In ms. */
#define DATE UINT64_C(1800000000000)
#define YEAR UINT64_C(31536000000)
#define HOUR 3600000u

/* Since the timer was set. */
static uint32_t beats;

static void wait_for(uint32_t seconds) {
  tally_pass(seconds * SECOND);
  beats += seconds * SECOND;
}

static void set_dates(uint64_t first, uint64_t second, uint64_t third) {
  cluster_set_date(1, first);
  cluster_set_date(2, second);
  cluster_set_date(3, third);
  wait_for(3);
}

static void arm(void) {
  tally_commit("arm 60000");
  beats = 0;
  wait_for(10);
}

static void hand_to(uint32_t id) {
  mr_node *leader = cluster_board(cluster_board(id)->core.state->leader);
  metalraft_transfer(&leader->core, leader->platform->now(leader->platform->context), id);
  wait_for(1);
  if (cluster_board(id)->core.state->leader != id) cluster_give_up("the leadership was not handed over");
}

static void upgrade(void) {
  arm();
  tally_use_next();
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) {
    cluster_restart(id);
    wait_for(6);
  }
}

static void older_joiner(void) {
  arm();
  cluster_start(4, 0, CLUSTER_SECTORS);
  cluster_gain(4, HOUR);
  mr_node_add(cluster_board(1), 4, "", 1);
  wait_for(3);
  hand_to(4);
}

static void fast_follower(void) {
  arm();
  cluster_gain(3, HOUR);
  cluster_restart(2);
  wait_for(3);
  hand_to(3);
}

static uint32_t without_board_3(uint32_t from, uint32_t to, const uint8_t *bytes) {
  (void)bytes;
  return from != 3 && to != 3;
}

static void returning_follower(void) {
  cluster_disturb(without_board_3);
  arm();
  cluster_disturb(NULL);
  wait_for(3);
  hand_to(3);
}

static void one_date_ahead(void) {
  set_dates(DATE, DATE, DATE + YEAR);
  arm();
  hand_to(3);
}

static void one_date_behind(void) {
  set_dates(DATE - YEAR, DATE, DATE);
  arm();
  hand_to(3);
}

static void one_date_missing(void) {
  set_dates(0, DATE, DATE);
  arm();
  hand_to(3);
}

static void one_date_alone(void) {
  arm();
  set_dates(DATE, 0, 0);
}

static void dates_corrected(void) {
  set_dates(DATE + YEAR, DATE + YEAR, DATE + YEAR);
  arm();
  set_dates(DATE, DATE, DATE);
}

static void dates_advanced(void) {
  set_dates(DATE, DATE, DATE);
  arm();
  set_dates(DATE + 40000, DATE + 40000, DATE + 40000);
}

static void run(const char *name, void (*scenario)(void)) {
  tally_open();
  wait_for(5);
  scenario();
  for (; tally_query(2, "rung") == 0 && beats < MAX_BEATS; beats++) tally_pass(1);
  printf("%s: %lu\n", name, (unsigned long)beats);
  cluster_close();
}

/* Restarts the boards up to `last`, with a date from `first_with_date` on. Prints the seconds until the time is settled on board 1. */
static void cut_power(const char *name, uint32_t last, uint32_t first_with_date) {
  tally_open();
  wait_for(5);
  if (!mr_node_is_time_settled(cluster_board(1))) cluster_give_up("the time of a new cluster is not settled");
  tally_commit("arm 5000");
  for (uint32_t id = first_with_date; id <= TALLY_MEMBERS; id++) cluster_set_date(id, DATE);
  for (uint32_t id = 1; id <= last; id++) cluster_restart(id);
  for (beats = 0; !mr_node_is_time_settled(cluster_board(1)) && beats < MAX_BEATS; beats++) tally_pass(1);
  tally_pass(2);
  printf("%s: %lu s, %s\n", name, (unsigned long)(beats / SECOND), tally_query(1, "rung") ? "rung" : "not rung");
  cluster_close();
}

/* Restarts all boards amid a timer, which commands put off for ever. Prints when the time is settled. */
static void cut_power_amid(const char *name, int had_date) {
  tally_open();
  if (had_date) set_dates(DATE, DATE, DATE);
  tally_commit("arm 60000");
  set_dates(0, 0, 0);
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) cluster_restart(id);
  wait_for(3);
  uint32_t seconds = 3;
  for (; !mr_node_is_time_settled(cluster_board(1)) && seconds < 2 * HOUR / 1000; seconds++) {
    if (seconds % 30 == 0) tally_commit("arm 60000");
    wait_for(1);
  }
  printf("%s: %lu s\n", name, (unsigned long)seconds);
  cluster_close();
}

/* Restarts all boards amid a long timer. Prints when the time is settled on the first board, and on all. */
static void cut_power_amid_long(const char *name, int had_date, const char *command) {
  tally_open();
  if (had_date) set_dates(DATE, DATE, DATE);
  tally_commit(command);
  set_dates(0, 0, 0);
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) cluster_restart(id);
  uint32_t first = 0, settled = 0, has_rung = 0;
  for (beats = 1; settled < TALLY_MEMBERS && beats < 2 * HOUR / CLUSTER_HEARTBEAT; beats++) {
    tally_pass(1);
    settled = 0;
    for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) settled += (uint32_t)mr_node_is_time_settled(cluster_board(id));
    if (settled == 0 || first != 0) continue;
    first = beats;
    has_rung = tally_query(1, "rung");
  }
  printf("%s: %lu to %lu s, %s\n", name, (unsigned long)(first / SECOND), (unsigned long)(beats / SECOND),
         has_rung ? "rung" : "not rung");
  cluster_close();
}

/* The boards that are out of the network, as bits. */
static uint32_t absent;

static uint32_t bit_of(uint32_t id) { return 1u << (id - 1); }

static uint32_t without_absent(uint32_t from, uint32_t to, const uint8_t *bytes) {
  (void)bytes;
  return (absent & (bit_of(from) | bit_of(to))) == 0;
}

/* Whether a board could switch an output on: it has caught up with a leader, and trusts the time. */
static int trusts_state(uint32_t id) {
  const metalraft_node *own = cluster_board(id)->core.state;
  if (own->leader == 0 || !without_absent(id, own->leader, NULL)) return 0;
  const metalraft_node *leader = cluster_board(own->leader)->core.state;
  return leader->role == METALRAFT_ROLE_LEADER && leader->term == own->term && own->applied >= leader->term_index &&
         mr_node_is_time_settled(cluster_board(id));
}

/* Passes a heartbeat. Returns whether a board takes the timer to be running. */
static int shows_timer(void) {
  tally_pass(1);
  for (uint32_t id = 1; id <= TALLY_MEMBERS; id++) {
    if (trusts_state(id) && tally_query(id, "rung") == 0) return 1;
  }
  return 0;
}

/* Returns whether the timer came back. A board with a battery only loses the network. The pause is in heartbeats. */
static int run_outage(const uint32_t *leaving, const uint32_t *returning, uint32_t batteries, uint32_t pause) {
  int has_come_back = 0;
  cluster_disturb(without_absent);
  tally_commit("arm 5000");
  for (uint32_t i = 0; i < TALLY_MEMBERS; i++) {
    absent |= bit_of(leaving[i]);
    if ((batteries & bit_of(leaving[i])) == 0) cluster_switch_off(leaving[i]);
    tally_pass(pause);
  }
  wait_for(6);
  for (uint32_t i = 0; i < TALLY_MEMBERS; i++) {
    absent &= ~bit_of(returning[i]);
    if (!cluster_has_power(returning[i])) cluster_restart(returning[i]);
    for (beats = 0; beats < pause; beats++) has_come_back |= shows_timer();
  }
  for (beats = 0; !trusts_state(1) || !trusts_state(2) || !trusts_state(3); beats++) {
    if (beats == 15 * SECOND) cluster_give_up("the time does not settle after an outage");
    has_come_back |= shows_timer();
  }
  cluster_close();
  return has_come_back;
}

static void run_outages(void) {
  static const uint32_t orders[][TALLY_MEMBERS] = {{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}};
  unsigned outages = 0, repeats = 0;
  for (uint32_t pair = 0; pair < 6 * 6; pair++) {
    for (uint32_t batteries = 0; batteries < 1u << TALLY_MEMBERS; batteries++) {
      /* Too short for an election, and long enough. */
      for (uint32_t pause = 1; pause < 3 * SECOND; pause += 2 * SECOND, outages++) {
        tally_open();
        repeats += run_outage(orders[pair / 6], orders[pair % 6], batteries, pause);
      }
    }
  }
  printf("%u outages: the timer came back in %u\n", outages, repeats);

  /* Board 3 misses the date, and then lends its clock to the others. */
  tally_open();
  wait_for(5);
  absent = bit_of(3);
  cluster_disturb(without_absent);
  set_dates(DATE, DATE, 0);
  set_dates(0, 0, 0);
  printf("a battery's clock that is behind: %d\n", run_outage(orders[0], orders[5], bit_of(3), 1));
}

int main(int count, char **arguments) {
  tally_load(count, arguments);
  run("an upgrade", upgrade);
  run("a joiner with a longer uptime", older_joiner);
  run("a fast follower", fast_follower);
  run("a follower that was cut off", returning_follower);
  run("one date ahead", one_date_ahead);
  run("one date behind", one_date_behind);
  run("one date missing", one_date_missing);
  run("one date alone", one_date_alone);
  run("all dates a year back", dates_corrected);
  run("all dates 40 s ahead", dates_advanced);
  cut_power("a power cut", 3, 4);
  cut_power("a power cut, and one date", 3, 3);
  cut_power("a power cut, and two dates", 3, 2);
  cut_power("a power cut of the leader", 1, 4);
  cut_power("a power cut of two boards", 2, 4);
  cut_power_amid("a timer that is always set", 0);
  cut_power_amid("a timer that is always set, and a date that does not return", 1);
  cut_power_amid_long("a timer of an hour", 1, "arm 3600000");
  cut_power_amid_long("a timer of 30 days", 0, "arm 2592000000");
  cut_power_amid_long("a timer of 30 days, and a date that does not return", 1, "arm 2592000000");
  run_outages();
  return 0;
}
