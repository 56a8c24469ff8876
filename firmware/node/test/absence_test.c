/*
 * Board 3 misses what an operator does, and returns with its old flash. Board 1 leads, and holds the files that are
 * deployed.
 */
#include <stddef.h>

#include "story.h"
#include "versions.h"

static uint32_t version_of(uint32_t id) {
  return cluster_board(id)->options.machine->extension->versions->running->number;
}

static void start_three(void) {
  story_use_files();
  for (uint32_t id = 1; id <= 3; id++) cluster_start(id, 3, CLUSTER_SECTORS);
  story_lead(1);
}

static void flash_leader(story_file file) {
  story_flash(1, file);
  cluster_restart(1);
  story_lead(1);
}

static void announce(story_file file) {
  uint8_t entry[METALRAFT_SWITCH_BYTES];
  mr_switch_write(entry, 0, story_sha256(file));
  EXPECT(metalraft_propose(&cluster_board(1)->core, entry, sizeof entry) == METALRAFT_STATUS_OK);
  story_pass(30);
}

static void deploy(story_file file) {
  flash_leader(file);
  announce(file);
}

static void remove_majority(void) {
  start_three();
  cluster_switch_off(3);
  story_pass(30);
  EXPECT(story_says(1, "remove 2", "would lose its majority"));
  EXPECT(story_says(1, "remove 3", "ok"));
}

static void add_again(void) {
  start_three();
  EXPECT(story_says(3, "add 5", "ok"));
  cluster_switch_off(3);
  EXPECT(story_says(1, "remove 3", "ok"));
  deploy(V2);
  deploy(V3);
  /* Board 2 has not restarted, so its window has both switches. Nobody keeps the file of the first. */
  story_lead(2);
  cluster_board(2)->options.machine->extension->versions->set_slot(cluster_board(2)->options.machine->context, 0, NULL,
                                                                   0);
  cluster_restart(3);
  EXPECT(story_says(2, "add 3 c:1", "ok"));
  AWAIT(version_of(3) == 3 && story_agree(2, 3));
  EXPECT(story_says(3, "total", "value 5") && story_says(3, "migrated", "value 11"));
}

/* V2 waits for a learner that is gone. Board 3 has it, and misses the next deployment, which a snapshot then covers. */
static void supersede_with(story_file file) {
  start_three();
  EXPECT(story_says(1, "learner 4 d:1", "ok"));
  deploy(V2);
  EXPECT(cluster_board(3)->deployment.state == MR_DEPLOY_READY);
  cluster_switch_off(3);
  flash_leader(V1);
  announce(file);
  EXPECT(story_says(1, "remove 4", "ok"));
  for (uint32_t i = 0; i < 300; i++) EXPECT(story_says(1, "add 2", "ok"));
  for (uint32_t id = 1; id <= 3; id++) cluster_restart(id);
  story_pass(100);
  for (uint32_t id = 1; id <= 3; id++) EXPECT(version_of(id) == 1 && story_agree(1, id));
}

static void withdraw(void) {
  supersede_with(V1);
  /* The withdrawal of version 1 must not count as a deployment once the boards run a later one. */
  for (uint32_t id = 1; id <= 3; id++) story_flash(id, V2);
  for (uint32_t start = 0; start < 2; start++) {
    for (uint32_t id = 1; id <= 3; id++) cluster_restart(id);
    story_pass(100);
    EXPECT(version_of(2) == 2 && cluster_board(2)->deployment.state == MR_DEPLOY_IDLE);
  }
}

static void replace(void) {
  supersede_with(LARGE);
  flash_leader(LARGE);
  AWAIT(version_of(3) == 2 && story_agree(1, 3));
}

static void await_replacement(void) {
  story_flash(2, LARGE);
  start_three();
  EXPECT(story_says(1, "learner 4 d:1", "ok"));
  deploy(V2);
  EXPECT(cluster_board(3)->deployment.state == MR_DEPLOY_READY);
  cluster_switch_off(3);
  announce(LARGE);
  EXPECT(story_says(1, "remove 4", "ok"));
  story_pass(50);
  EXPECT(cluster_board(1)->deployment.state == MR_DEPLOY_READY && version_of(1) == 1);
  cluster_restart(3);
  AWAIT(version_of(3) == 2 && story_agree(1, 3));
}

static void start_afresh(void) {
  static uint64_t random_state = 1;
  start_three();
  deploy(V2);
  cluster_draw_from(&random_state);
  story_flash(1, V1);
  for (uint32_t id = 1; id <= 2; id++) cluster_switch_off(id);
  story_pass(30);
  for (uint32_t id = 1; id <= 3; id++) {
    cluster_remove(id);
    cluster_start(id, 3, CLUSTER_SECTORS);
    story_pass(10);
  }
  story_lead(1);
  EXPECT(version_of(2) == 1);
  deploy(LARGE);
  AWAIT(version_of(2) == 2 && story_agree(1, 2));
}

const story stories[] = {
    {"say that a removal would cost the majority", remove_majority},
    {"catch up when they are added again after two switches", add_again},
    {"do not bring a withdrawn deployment back", withdraw},
    {"do not bring a deployment back whose successor nobody has fetched", replace},
    {"wait for a member that has only the replaced file", await_replacement},
    {"forget the version of the cluster that they were erased from", start_afresh},
    {NULL, NULL},
};
