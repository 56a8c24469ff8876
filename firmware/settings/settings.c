#include "settings.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "configuration.h"
#include "peers.h"

metalraft_plan mr_board_plan(uint64_t cluster, uint32_t id, uint32_t election_timeout) {
  return (metalraft_plan){
      .cluster = cluster,
      .id = id,
      .nodes = METALRAFT_BOARD_NODES,
      .window_entries = METALRAFT_BOARD_WINDOW_ENTRIES,
      .window_bytes = METALRAFT_BOARD_WINDOW_BYTES,
      .max_message = METALRAFT_BOARD_MESSAGE,
      .inflight_messages = 8,
      .inflight_bytes = 8192,
      .uncommitted_bytes = 4096,
      .address_bytes = METALRAFT_BOARD_ADDRESS,
      .election_timeout = election_timeout,
      .election_jitter = election_timeout,
      .heartbeat = election_timeout / 10,
      .keep_entries = 16,
  };
}

int mr_number_parse(const char *text, uint64_t min, uint64_t max, uint64_t *number) {
  char *end = NULL;
  errno = 0;
  *number = strtoull(text, &end, text[0] == '0' && (text[1] == 'x' || text[1] == 'X') ? 16 : 10);
  return errno == 0 && text[0] >= '0' && text[0] <= '9' && *end == '\0' && *number >= min && *number <= max;
}

static int refuse(char problem[MR_MEMBERS_PROBLEM], const char *member, const char *why) {
  snprintf(problem, MR_MEMBERS_PROBLEM, "has \"%.100s\": %s", member, why);
  return -1;
}

static int add_member(mr_members *members, char *text, char problem[MR_MEMBERS_PROBLEM]) {
  uint8_t *configuration = (uint8_t *)members->words;
  uint64_t id = 0;
  char *equals = strchr(text, '=');
  if (equals != NULL) *equals = '\0';
  const int has_id = mr_number_parse(text, 1, UINT32_MAX, &id);
  if (equals != NULL) *equals = '=';
  if (equals == NULL || !has_id || equals[1] == '\0') {
    snprintf(problem, MR_MEMBERS_PROBLEM, "is \"%.100s\", and must be ID=HOST:PORT", text);
    return -1;
  }
  const char *address = equals + 1;
  if (strlen(address) > METALRAFT_BOARD_ADDRESS) {
    return refuse(problem, text, "its address is longer than METALRAFT_BOARD_ADDRESS (metalraft/sizes.h): build with more");
  }
  if (!mr_peers_is_address(address)) {
    return refuse(problem, text, "its address must be HOST:PORT, that of a server HOST:PORT,http=HOST:PORT");
  }
  if (mr_configuration_find(configuration, (uint32_t)id) != NULL) return refuse(problem, text, "its id is there twice");
  members->length = mr_configuration_add(configuration, MR_MEMBERS_BYTES, (uint32_t)id, METALRAFT_MEMBER_ROLE_VOTER, address);
  if (members->length > 0) return 0;
  return refuse(problem, text, "there is no room for so many members (METALRAFT_BOARD_NODES, metalraft/sizes.h)");
}

/* Ends a member at its comma, and returns where the next begins, or NULL. A server's ",http=HOST:PORT" is part of its address. */
static char *cut_member(char *member) {
  for (char *comma = strchr(member, ','); comma != NULL; comma = strchr(comma + 1, ',')) {
    if (strncmp(comma, ",http=", 6) == 0) continue;
    *comma = '\0';
    return comma + 1 + strspn(comma + 1, " ");
  }
  return NULL;
}

int mr_members_parse(mr_members *members, const char *text, char problem[MR_MEMBERS_PROBLEM]) {
  char copy[MR_MEMBERS_TEXT];
  memset(members, 0, sizeof *members);
  if (strlen(text) >= sizeof copy) return refuse(problem, text, "that is more than all members with the longest addresses take");
  memcpy(copy, text, strlen(text) + 1);
  for (char *member = copy, *next; member != NULL; member = next) {
    next = cut_member(member);
    if (add_member(members, member, problem) != 0) return -1;
  }
  return 0;
}
