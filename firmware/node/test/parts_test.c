/* The parts of a node that need no core: lines that are typed, and the table of addresses. */
#include <stdio.h>
#include <string.h>

#include "line.h"
#include "peers.h"

static int failures;

static void expect(int holds, const char *what) {
  if (holds) return;
  fprintf(stderr, "failed: %s\n", what);
  failures++;
}

/* Types a text; returns the result of its last byte. */
static mr_line_result type(mr_line *line, const char *text) {
  mr_line_result result = MR_LINE_OPEN;
  while (*text != '\0') result = mr_line_take(line, *text++);
  return result;
}

static void test_lines(void) {
  static mr_line line;
  char longest[MR_CONSOLE_LINE];
  expect(type(&line, "status") == MR_LINE_OPEN, "a line without an end is open");
  expect(type(&line, "\n") == MR_LINE_WHOLE && strcmp(line.text, "status") == 0, "a line feed ends it");
  expect(type(&line, "get a\r") == MR_LINE_WHOLE && strcmp(line.text, "get a") == 0, "so does a carriage return");
  expect(type(&line, "\n\r\n") == MR_LINE_OPEN, "empty lines are left out");

  memset(longest, 'x', sizeof longest - 1);
  longest[sizeof longest - 1] = '\0';
  expect(type(&line, longest) == MR_LINE_OPEN, "the longest line fits");
  expect(type(&line, "\n") == MR_LINE_WHOLE && strcmp(line.text, longest) == 0, "and is whole");
  type(&line, longest);
  expect(type(&line, "x\n") == MR_LINE_TOO_LONG, "a longer one is told of");
  expect(type(&line, "ok\n") == MR_LINE_WHOLE && strcmp(line.text, "ok") == 0, "and the next one is as any");
}

static int is_at(const mr_peers *peers, uint32_t id, uint32_t host, uint16_t port) {
  const mr_peer *found = mr_peers_find(peers, id);
  return found != NULL && found->host == host && found->port == port;
}

static void test_peers(void) {
  static mr_peers peers;
  mr_peers_guess(&peers, 7, 1, 1);
  expect(is_at(&peers, 7, 1, 1), "a member is where it wrote from");
  mr_peers_guess(&peers, 7, 2, 2);
  expect(is_at(&peers, 7, 2, 2), "and where it wrote from last");
  expect(mr_peers_set(&peers, 7, 3, 3) && is_at(&peers, 7, 3, 3), "the configuration knows better");
  mr_peers_guess(&peers, 7, 4, 4);
  expect(is_at(&peers, 7, 3, 3), "and is not overruled");
  mr_peers_forget(&peers, 7);
  mr_peers_forget(&peers, 7);
  expect(mr_peers_find(&peers, 7) == NULL, "who is forgotten is nowhere");

  for (uint32_t id = 1; id < MR_PEERS; id++) expect(mr_peers_set(&peers, id, id, 1), "there is room for members");
  mr_peers_guess(&peers, 100, 100, 1);
  mr_peers_guess(&peers, 101, 101, 1);
  expect(mr_peers_find(&peers, 100) == NULL && is_at(&peers, 101, 101, 1), "a newer stranger takes an older one's room");
  expect(mr_peers_set(&peers, MR_PEERS, 5, 5) && mr_peers_find(&peers, 101) == NULL, "a member takes a stranger's");
  expect(!mr_peers_set(&peers, 200, 5, 5), "one more than there is room for is refused");
  mr_peers_guess(&peers, 200, 5, 5);
  expect(mr_peers_find(&peers, 200) == NULL, "and nobody gives way to a stranger");
  expect(mr_peers_set(&peers, 3, 9, 9) && is_at(&peers, 3, 9, 9), "a member may move when there is no room");
}

static void test_addresses(void) {
  static const char *const sound[] = {"10.0.0.1:7400", "name:1", "[::1]:65535", "a:1,http=b:2"};
  static const char *const others[] = {"",       "a",      ":1",       "a:",           "a:0",      "a:65536",
                                       "a:1 ",   "a:1x",   "a:1,",     "a:1,board",    "a b:1",    "a:1,http=b",
                                       "a:-1",   "a:000001", "a:1,http=b:2,http=c:3"};
  for (unsigned i = 0; i < sizeof sound / sizeof sound[0]; i++) expect(mr_peers_is_address(sound[i]), sound[i]);
  for (unsigned i = 0; i < sizeof others / sizeof others[0]; i++) expect(!mr_peers_is_address(others[i]), others[i]);
}

int main(void) {
  test_addresses();
  test_lines();
  test_peers();
  return failures == 0 ? 0 : 1;
}
