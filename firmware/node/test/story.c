#include "story.h"

#include <stdio.h>
#include <string.h>

#include "console.h"
#include "wasm_machine.h"

static struct {
  uint8_t bytes[65536];
  uint32_t length;
  uint8_t sha256[MR_SHA256_BYTES];
} files[STORY_FILES];
static story_file images[CLUSTER_BOARDS + 1];
static char response[MR_CONSOLE_RESPONSE];
static int has_responded;

void story_fail(int line, const char *condition) {
  fprintf(stderr, "line %d, after the response \"%s\": ", line, response);
  cluster_give_up(condition);
}

void story_pass(uint32_t beats) {
  for (; beats > 0; beats--) {
    cluster_pass();
    cluster_settle();
  }
}

static void print(void *into, const char *line) {
  snprintf(into, sizeof response, "%s", line);
  has_responded = 1;
}

int story_says(uint32_t id, const char *line, const char *text) {
  mr_console console;
  char typed[MR_CONSOLE_LINE];
  snprintf(typed, sizeof typed, "%s", line);
  has_responded = 0;
  mr_console_init(&console, cluster_board(id), print, response);
  mr_console_line(&console, typed);
  cluster_settle();
  AWAIT(has_responded);
  return strstr(response, text) != NULL;
}

static int takes_lead(uint32_t id) {
  const uint32_t leader = cluster_board(id)->core.state->leader;
  char line[32];
  snprintf(line, sizeof line, "cluster transfer %lu", (unsigned long)id);
  if (leader != 0 && leader != id) story_says(leader, line, "");
  return leader == id;
}

void story_lead(uint32_t id) {
  AWAIT(takes_lead(id));
  story_pass(5);
}

int story_agree(uint32_t one, uint32_t other) {
  char first[MR_NODE_STATUS], second[MR_NODE_STATUS];
  mr_node_status(cluster_board(one), first);
  mr_node_status(cluster_board(other), second);
  return cluster_board(one)->core.state->applied == cluster_board(other)->core.state->applied &&
         strncmp(strstr(first, "digest"), strstr(second, "digest"), MR_SHA256_HEX) == 0;
}

static metalraft_machine machine_of(uint32_t id) {
  static mr_wasm_machine machines[CLUSTER_BOARDS + 1];
  return *mr_wasm_machine_init(&machines[id], files[images[id]].bytes, files[images[id]].length);
}

void story_use_files(void) {
  cluster_aead("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
  cluster_run(machine_of);
  for (uint32_t id = 1; id <= CLUSTER_BOARDS; id++) cluster_fit_slots(id, CLUSTER_SLOT_SECTORS);
}

void story_flash(uint32_t id, story_file file) { images[id] = file; }

const uint8_t *story_sha256(story_file file) { return files[file].sha256; }

/* Without arguments, it lists the stories. */
int main(int count, char **arguments) {
  const story *chosen = stories;
  for (; count == 1 && chosen->name != NULL; chosen++) puts(chosen->name);
  if (count == 1) return 0;
  while (chosen->name != NULL && strcmp(chosen->name, arguments[1]) != 0) chosen++;
  if (chosen->name == NULL || count != 2 + STORY_FILES) cluster_give_up("usage: PROGRAM STORY V1 V2 V3 LARGE");
  for (unsigned i = 0; i < STORY_FILES; i++) {
    FILE *file = fopen(arguments[2 + i], "rb");
    EXPECT(file != NULL);
    files[i].length = (uint32_t)fread(files[i].bytes, 1, sizeof files[i].bytes, file);
    fclose(file);
    mr_wasm_identity((mr_wasm_span){files[i].bytes, files[i].length}, files[i].sha256);
  }
  cluster_open();
  chosen->run();
  cluster_close();
  return 0;
}
