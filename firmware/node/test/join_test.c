/* `create` and `join` without an address, typed at the consoles of blank boards, on a network that loses and doubles datagrams. */
#include <stdio.h>
#include <string.h>

#include "cluster.h"
#include "console.h"
#include "random.h"

#define SEEDS 20u
#define KEY "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define OTHER_KEY "ff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"

static mr_console consoles[CLUSTER_BOARDS + 1];
static char responses[CLUSTER_BOARDS + 1][MR_CONSOLE_RESPONSE];
static uint64_t random_state;
static unsigned scenario, seed;

static uint32_t copies(uint32_t from, uint32_t to, const uint8_t *bytes) {
  const uint32_t drawn = mr_random(&random_state) % 10;
  (void)from, (void)to, (void)bytes;
  return drawn == 0 ? 0 : drawn == 1 ? 2 : 1;
}

static void ignore(uint32_t id, const char *line) { (void)id, (void)line; }

static void print(void *response, const char *line) { strcpy(response, line); }

static void pass(uint32_t beats) {
  for (; beats > 0; beats--) {
    cluster_pass();
    cluster_settle();
  }
}

static void plug_in(uint32_t id, const char *keys) {
  cluster_aead(keys);
  cluster_start(id, 0, CLUSTER_SECTORS);
  mr_console_init(&consoles[id], cluster_board(id), print, responses[id]);
  consoles[id].own_address = "b:1";
}

static void type(uint32_t id, const char *text) {
  char line[MR_CONSOLE_LINE];
  responses[id][0] = '\0';
  mr_console_line(&consoles[id], strcpy(line, text));
}

static void expect(uint32_t id, const char *text, const char *start) {
  type(id, text);
  for (uint32_t beat = 0; beat < 51 && responses[id][0] == '\0'; beat++) pass(1);
  if (strncmp(responses[id], start, strlen(start)) == 0) return;
  fprintf(stderr, "scenario %u, seed %u, board %lu: %s\n", scenario, seed, (unsigned long)id, text);
  cluster_give_up(responses[id]);
}

static void enter(uint32_t id, const char *keys, const char *command) {
  plug_in(id, keys);
  expect(id, command, "ok");
  pass(30);
}

/* The neighbour has the same cluster id, and always responds first. */
static void beside_a_neighbour(void) {
  enter(1, OTHER_KEY, "create");
  plug_in(2, KEY);
  expect(2, "join", "refused: the search found no member");
  expect(2, "create", "ok");
  cluster_restart(2);
  expect(2, "create", "refused: this node has members already");
  plug_in(3, KEY);
  expect(3, "create", "refused: a member with this key");
  expect(3, "join", "ok");
  enter(4, KEY, "join");
  expect(4, "members", "2 voter b:1, 3 voter b:1, 4 voter b:1");
}

static void create_on_two_at_once(void) {
  const uint32_t first = 1 + seed % 2;
  plug_in(1, KEY);
  plug_in(2, KEY);
  type(first, "create");
  pass(2 * (seed - 1));
  type(3 - first, "create");
  pass(40);
  if (cluster_board(1)->core.state->members + cluster_board(2)->core.state->members != 1) cluster_give_up("not exactly one cluster");
}

/* A board that was removed while it was off still responds, and knows no leader. */
static void past_a_removed_member(void) {
  enter(2, KEY, "create");
  enter(3, KEY, "join");
  enter(1, KEY, "join");
  cluster_switch_off(1);
  expect(2, "remove 1", "ok");
  pass(100);
  cluster_restart(1);
  enter(4, KEY, "join");
}

static void without_a_leader(void) {
  enter(1, KEY, "create");
  enter(2, KEY, "join");
  cluster_switch_off(1);
  plug_in(3, KEY);
  expect(3, "join", "unknown: no leader");
  expect(3, "create", "refused: a member with this key");
}

static void while_the_key_changes(void) {
  enter(1, KEY, "create");
  plug_in(2, OTHER_KEY " " KEY);
  expect(2, "join", "ok");
}

static void without_a_key(void) {
  plug_in(1, NULL);
  expect(1, "join", "refused: a search needs a key");
  expect(1, "create here", "refused: an address is");
  expect(1, "create here:2", "ok");
  expect(1, "members", "1 voter here:2");
  expect(1, "put a 1", "ok");
}

int main(void) {
  static void (*const scenarios[])(void) = {beside_a_neighbour, create_on_two_at_once, past_a_removed_member,
                                            without_a_leader,   while_the_key_changes, without_a_key};
  for (scenario = 0; scenario < sizeof scenarios / sizeof *scenarios; scenario++) {
    for (seed = 1; seed <= SEEDS; seed++) {
      random_state = seed * UINT64_C(0x9e3779b97f4a7c15);
      cluster_open();
      cluster_draw_from(&random_state);
      cluster_disturb(copies);
      cluster_log_to(ignore);
      scenarios[scenario]();
      cluster_close();
    }
  }
  printf("%u scenarios, %u seeds\n", scenario, SEEDS);
  return 0;
}
