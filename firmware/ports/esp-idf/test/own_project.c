/* A project with its own app_main that uses the component from several tasks, by its public header alone. It prints "passed". */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "metalraft.h"

#define TASKS 6
#define COMMANDS 25

#define EXPECT(condition) expect((condition), #condition, __LINE__)

static volatile int shown_count;
static volatile uint32_t shown_leader;

static void expect(bool holds, const char *condition, int line) {
  if (holds) return;
  printf("own_project.c:%d: %s\n", line, condition);
  exit(1);
}

static int count(metalraft_consistency consistency) {
  char text[16] = "";
  metalraft_reply reply = {.result = text, .capacity = sizeof text - 1};
  return metalraft_replica_query("", 0, consistency, &reply) == METALRAFT_DONE ? atoi(text) : -1;
}

static void on_change(void *context, uint64_t index) {
  metalraft_reply reply = {.result = NULL};
  (void)context, (void)index;
  shown_count = count(METALRAFT_LOCAL);
  EXPECT(metalraft_replica_query("", 0, METALRAFT_LOCAL, NULL) == METALRAFT_DONE);
  EXPECT(metalraft_replica_propose("up", 2, &reply) == METALRAFT_NOT_DONE && strstr(reply.reason, "callback") != NULL);
}

static void on_leader(void *context, uint32_t leader) {
  (void)context;
  shown_leader = leader;
}

static void *count_up(void *unused) {
  for (int i = 0, last = 0; i < COMMANDS; i++) {
    char text[METALRAFT_RESULT_BYTES + 1] = "";
    metalraft_reply reply = {.result = text, .capacity = METALRAFT_RESULT_BYTES};
    EXPECT(metalraft_replica_propose("up", 2, &reply) == METALRAFT_DONE && reply.code == 0 && atoi(text) > last);
    last = atoi(text);
  }
  return unused;
}

/* Without members, no timer ends the member's sleep, which lasts an hour in this build. */
static void wake_a_sleeping_member(metalraft_replica_config config) {
  config.members = NULL;
  config.election_timeout = 3600000;
  EXPECT(metalraft_replica_start(&config) == NULL);
  for (int i = 0; i < COMMANDS; i++) {
    EXPECT(count(METALRAFT_LOCAL) == 0);
    usleep(1000);
  }
  metalraft_replica_stop();
}

/* MACHINE names the file of wasm/test/probe.ts. */
static void fail_an_assertion(metalraft_replica_config config) {
  static uint8_t bytes[32768];
  metalraft_reply reply = {.result = NULL};
  FILE *file = fopen(getenv("MACHINE"), "rb");
  EXPECT(file != NULL);
  config.machine = metalraft_wasm_machine(bytes, (uint32_t)fread(bytes, 1, sizeof bytes, file));
  fclose(file);
  metalraft_replica_stop();
  EXPECT(metalraft_replica_erase("raftlog") == NULL && metalraft_replica_start(&config) == NULL);
  EXPECT(metalraft_replica_propose("assert", 6, &reply) == METALRAFT_DONE && reply.code == 1);
  EXPECT(strcmp(reply.reason, "as asked") == 0);
}

void app_main(void) {
  pthread_t tasks[TASKS];
  metalraft_reply reply = {.result = NULL};
  metalraft_replica_config config = METALRAFT_REPLICA_CONFIG_DEFAULT();
  EXPECT(metalraft_replica_propose("up", 2, &reply) == METALRAFT_NOT_DONE && strstr(reply.reason, "not started") != NULL);
  EXPECT(strstr(metalraft_replica_start(&config), "needs an id") != NULL);
  config.id = 1;
  config.port = 0;
  config.election_timeout = 50;
  config.members = "1=127.0.0.1:7400";
  EXPECT(strstr(metalraft_replica_start(&config), "give it the cluster's key, or set unsealed_too") != NULL);
  config.unsealed_too = true;
  EXPECT(strstr(metalraft_replica_start(&config), "a machine needs") != NULL);
  config.machine = metalraft_app_machine();
  wake_a_sleeping_member(config);
  config.on_change = on_change;
  config.on_leader = on_leader;
  EXPECT(metalraft_replica_start(&config) == NULL);
  EXPECT(metalraft_replica_start(&config) != NULL && metalraft_replica_erase("raftlog") != NULL);

  for (int i = 0; i < TASKS; i++) pthread_create(&tasks[i], NULL, count_up, NULL);
  for (int i = 0; i < TASKS; i++) pthread_join(tasks[i], NULL);
  EXPECT(count(METALRAFT_LINEARIZABLE) == TASKS * COMMANDS && shown_count == TASKS * COMMANDS);
  EXPECT(shown_leader == 1 && metalraft_replica_leader() == 1);
  EXPECT(metalraft_replica_propose("down", 4, &reply) == METALRAFT_DONE && reply.code == 1);
  EXPECT(metalraft_store_put("key", "7", 1, &reply) == METALRAFT_NOT_DONE && strstr(reply.reason, "key-value store") != NULL);

  metalraft_replica_stop();
  EXPECT(count(METALRAFT_LOCAL) == -1 && metalraft_replica_leader() == 0);
  EXPECT(metalraft_replica_start(&config) == NULL && metalraft_replica_propose("up", 2, NULL) == METALRAFT_DONE);
  EXPECT(count(METALRAFT_LINEARIZABLE) == TASKS * COMMANDS + 1);

  metalraft_replica_stop();
  config.machine = metalraft_store_machine();
  config.on_change = NULL;
  EXPECT(strstr(metalraft_replica_start(&config), "not one of the key-value store") != NULL);
  EXPECT(metalraft_replica_erase("raftlog") == NULL && metalraft_replica_start(&config) == NULL);
  EXPECT(metalraft_store_put("", "7", 1, &reply) == METALRAFT_NOT_DONE);
  EXPECT(metalraft_store_put("key", "7", 1, &reply) == METALRAFT_DONE && reply.code == 0);
  char value;
  reply = (metalraft_reply){.result = &value, .capacity = 1};
  EXPECT(metalraft_replica_query("key", 3, METALRAFT_LINEARIZABLE, &reply) == METALRAFT_DONE && value == '7');
  EXPECT(metalraft_store_delete("key", NULL) == METALRAFT_DONE);
  EXPECT(metalraft_replica_query("key", 3, METALRAFT_LOCAL, &reply) == METALRAFT_DONE && reply.code != 0);
  fail_an_assertion(config);
  printf("passed\n");
  exit(0);
}
