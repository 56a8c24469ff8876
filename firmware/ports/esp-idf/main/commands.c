#include "commands.h"

#include <stdio.h>
#include <string.h>

#include "esp_random.h"
#include "esp_system.h"
#include "member.h"
#include "metalraft.h"
#include "pins.h"
#include "stored_settings.h"
#include "wifi.h"
#include "words.h"

/* An id that is drawn has nine digits: no person chooses it, and two boards hardly draw the same. */
#define MIN_DRAWN_ID 100000000u
#define DRAWN_IDS 900000000u

#define ADDRESS_BYTES sizeof "255.255.255.255:65535"

#define BOARD_COMMANDS "output [low] PIN QUERY, input [high] PIN COMMAND, pins, pins remove PIN, setup, setup NAME VALUE, restart, erase log"

static const char help[] =
    BOARD_COMMANDS ", create, join [ADDRESS]; status, members, transfer ID, add ID ADDRESS, learner ID ADDRESS, "
    "remove ID; with the store put KEY VALUE, delete KEY, get KEY, local KEY; with another machine propose TEXT, query TEXT, "
    "local TEXT";

static void show_settings(void) {
  char value[SETTING_BYTES];
  for (int which = 0; which < SETTING_COUNT; which++) {
    const char *shown = settings_get((setting)which, value)[0] == '\0' ? "(none)" : value;
    if (shown == value && settings_is_secret((setting)which)) shown = "(set)";
    printf("%s %s%s", settings_name((setting)which), shown, which + 1 == SETTING_COUNT ? "\n" : "; ");
  }
}

/* The value is the rest of the line, as it was typed. */
static void set_up(char *rest) {
  for (int which = 0; which < SETTING_COUNT; which++) {
    const char *value = after(rest, settings_name((setting)which));
    if (value == NULL) continue;
    respond(settings_set((setting)which, value), "ok: it counts from the next restart on");
    return;
  }
  respond("the settings are id, cluster, members, port, wifi, password, key and power", NULL);
}

static const char *start_with_drawn_id(void) {
  char id[12], members[SETTING_BYTES];
  if (settings_get(SETTING_MEMBERS, members)[0] != '\0') return "this board has a list of initial members: type setup members to clear it";
  snprintf(id, sizeof id, "%lu", (unsigned long)(MIN_DRAWN_ID + esp_random() % DRAWN_IDS));
  const char *problem = settings_set(SETTING_ID, id);
  return problem == NULL ? member_start() : problem;
}

/* Writes the board's address, and starts its member if it has no id yet. Returns NULL, or the problem. */
static const char *prepare(char own[ADDRESS_BYTES]) {
  const char *problem = wifi_address(own, ADDRESS_BYTES, (uint16_t)settings_number(SETTING_PORT));
  return problem == NULL && settings_number(SETTING_ID) == 0 ? start_with_drawn_id() : problem;
}

static void show_id(const char *hint) { printf("ok: this is node %lu%s\n", (unsigned long)settings_number(SETTING_ID), hint); }

static void join(char *address) {
  char own[ADDRESS_BYTES];
  metalraft_reply reply = {.reason = prepare(own)};
  address += strspn(address, " ");
  address[strcspn(address, " ")] = '\0';
  const metalraft_outcome outcome =
      reply.reason == NULL ? metalraft_replica_join(address[0] == '\0' ? NULL : address, own, &reply) : METALRAFT_NOT_DONE;
  if (outcome == METALRAFT_DONE) show_id("");
  else if (outcome == METALRAFT_UNKNOWN) printf("unknown: no leader has confirmed it. Check the key and that a majority is on, and try again\n");
  else respond(reply.reason, NULL);
}

static void create(void) {
  char own[ADDRESS_BYTES];
  metalraft_reply reply = {.reason = prepare(own)};
  if (reply.reason == NULL && metalraft_replica_create(own, &reply) == METALRAFT_DONE) show_id(". Type join on each other board");
  else respond(reply.reason, NULL);
}

/* On a member, `create` may be a call of the machine. The list of members begins with an id. */
static bool is_member(char response[METALRAFT_RESPONSE_BYTES]) {
  metalraft_replica_console("members", response);
  return response[0] >= '1' && response[0] <= '9';
}

/* The id goes first: a board must never start under its old id with an empty log. */
static const char *erase_log(void) {
  member_stop();
  const char *problem = settings_set(SETTING_ID, "0");
  if (problem == NULL) problem = settings_set(SETTING_MEMBERS, "");
  return problem == NULL ? metalraft_replica_erase(MEMBER_PARTITION) : problem;
}

void commands_run(char *line) {
  static char response[METALRAFT_RESPONSE_BYTES];
  char *rest;
  if (strcmp(line, "help") == 0) {
    /* Only a typed machine has a help of its own. */
    metalraft_replica_console(line, response);
    if (strncmp(response, "commands: ", 10) == 0) printf("%s; " BOARD_COMMANDS "\n", response);
    else respond(NULL, help);
  } else if (strcmp(line, "restart") == 0) {
    respond(NULL, "ok");
    esp_restart();
  } else if (strcmp(line, "erase log") == 0) {
    respond(erase_log(), "ok: this board has no log, no id and no members any more");
  } else if ((rest = after(line, "setup")) != NULL) {
    if (rest[0] == '\0') show_settings();
    else set_up(rest);
  } else if ((rest = after(line, "join")) != NULL) {
    join(rest);
  } else if ((rest = after(line, "create")) != NULL && rest[strspn(rest, " ")] == '\0' && !is_member(response)) {
    create();
  } else if (!pins_command(line)) {
    metalraft_replica_console(line, response);
    respond(NULL, response);
  }
}
