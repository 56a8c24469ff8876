/*
 * A timer of 600 heartbeats, while boards join, restart and lead with other clocks. Each scenario prints when it has fired.
 * Then boards lose power, and each scenario prints when the time is settled again.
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
  return 0;
}
