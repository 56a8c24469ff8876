/* The node's reports to people: log lines, the reason for a failure, the status line, the meaning of codes. */
#include <stdarg.h>
#include <stdio.h>

#include "internal.h"
#include "sha256.h"

#define TEXT_OF(value) #value
#define TEXT(value) TEXT_OF(value)

#define LOG_LINE 256u

void mr_node_log(mr_node *node, const char *format, ...) {
  char line[LOG_LINE];
  va_list arguments;
  va_start(arguments, format);
  vsnprintf(line, sizeof line, format, arguments);
  va_end(arguments);
  node->platform->log(node->platform->context, line);
}

void mr_node_fail(mr_node *node, const char *what, const char *why) {
  if (node->problem[0] != '\0') return;
  snprintf(node->problem, sizeof node->problem, "node %lu: %s%s%s", (unsigned long)node->options.plan.id, what,
           why[0] == '\0' ? "" : ": ", why);
  node->running = 0;
}

void mr_node_fail_with(mr_node *node, const char *what, int32_t status) {
  char text[METALRAFT_FAULT_TEXT];
  if (status == METALRAFT_FAULT) metalraft_fault_text(node->core.core, text, sizeof text);
  else snprintf(text, sizeof text, "status %ld, reason %ld", (long)status, (long)node->core.state->failure);
  mr_node_fail(node, what, text);
}

const char *mr_status_text(int32_t status) {
  switch (status) {
    case METALRAFT_STATUS_NOT_LEADER:
      return "not the leader";
    case METALRAFT_STATUS_NO_QUORUM:
      return "no leader confirmed it";
    case METALRAFT_STATUS_BUSY:
      return "busy, try again";
    case METALRAFT_STATUS_TOO_LARGE:
      return "too long";
    case METALRAFT_STATUS_UNKNOWN_NODE:
      return "there is no such member";
    case METALRAFT_STATUS_CHANGE_PENDING:
      return "another change is under way, try again";
    case METALRAFT_STATUS_BAD_CONFIGURATION:
      return "the member is there already, or there is no room for more than " TEXT(METALRAFT_BOARD_NODES);
    case METALRAFT_STATUS_NO_VOTER:
      return "no voter would be left";
    case METALRAFT_STATUS_STOPPED:
      return "the node has stopped";
    case METALRAFT_STATUS_BAD_ARGUMENT:
      return "the address cannot be used";
    case MR_STATUS_FOUNDED_APART:
      return "this node was created with other members than its settings name, or they have left: to keep its data, "
             "name only those that `members` shows; otherwise erase its log";
    case MR_STATUS_NO_RESPONSE:
      return "no member responds: check the address, the cluster's id and the key. "
             "A guest network may isolate its clients from each other: use another network";
    case MR_STATUS_OTHER_MACHINE:
      return "the cluster runs another machine";
    case MR_STATUS_IS_MEMBER:
      return "this node has members already: erase its log to join another cluster";
    case MR_STATUS_CANNOT_SEARCH:
      return "a search needs a key and broadcasts: type join HOST:PORT, with a member's address";
    case MR_STATUS_NOBODY_FOUND:
      return "the search found no member: check that one is on, with the same network, key, cluster id and port. The first board "
             "needs create. A guest network may isolate its clients from each other: use another network. "
             "If only broadcasts are blocked, join HOST:PORT with its address still works";
    case MR_STATUS_CLUSTER_EXISTS:
      return "a member with this key is on the network: type join to enter its cluster";
    default:
      return "not now, try again";
  }
}

const char *mr_node_code_text(const mr_node *node, int32_t code) {
  const metalraft_machine *machine = node->options.machine;
  return machine->describe == NULL ? "the machine returned an error" : machine->describe(machine->context, code);
}

typedef struct hashing_writer {
  metalraft_writer writer;
  mr_sha256 hash;
} hashing_writer;

static void hash_piece(metalraft_writer *writer, const void *bytes, uint32_t length) {
  mr_sha256_update(&((hashing_writer *)(void *)writer)->hash, bytes, length);
}

static void digest_state(const metalraft_machine *machine, char hex[MR_SHA256_HEX]) {
  uint8_t digest[MR_SHA256_BYTES];
  hashing_writer hashing = {.writer = {hash_piece}};
  mr_sha256_begin(&hashing.hash);
  machine->snapshot(machine->context, &hashing.writer);
  mr_sha256_finish(&hashing.hash, digest);
  mr_sha256_hex(digest, hex);
}

void mr_node_status(const mr_node *node, char text[MR_NODE_STATUS]) {
  static const char *const roles[] = {"FOLLOWER", "PRE_CANDIDATE", "CANDIDATE", "LEADER"};
  const metalraft_node *state = node->core.state;
  const metalraft_machine *machine = node->options.machine;
  const uint32_t keys = machine->count == NULL ? 0 : machine->count(machine->context);
  const unsigned identity = mr_origin_is_final(node->log.origin) ? node->log.origin & ~MR_ORIGIN_IDS : 0;
  char digest[MR_SHA256_HEX], core[MR_SHA256_HEX], version[sizeof "\"machine\":\"12345678\","] = "";
  if (machine->extension != NULL) snprintf(version, sizeof version, "\"machine\":\"%.8s\",", machine->name + sizeof "wasm");
  digest_state(machine, digest);
  mr_sha256_hex(node->core.core->sha256, core);
  snprintf(text, MR_NODE_STATUS,
           "{\"id\":%lu,\"role\":\"%s\",\"term\":%llu,\"leader\":%lu,\"commit\":%llu,\"applied\":%llu,\"last\":%llu,"
           "\"snapshot\":%llu,\"keys\":%lu,\"digest\":\"%s\",\"erases\":%lu,\"snapshots\":%llu,\"installs\":%llu,"
           "\"identity\":%u,%s\"core\":\"%s\"}",
           (unsigned long)node->options.plan.id, roles[state->role & 3u], (unsigned long long)state->term,
           (unsigned long)state->leader, (unsigned long long)state->commit, (unsigned long long)state->applied,
           (unsigned long long)state->last, (unsigned long long)state->snapshot_index, (unsigned long)keys, digest,
           (unsigned long)node->log.erases, (unsigned long long)node->counts.snapshots,
           (unsigned long long)node->counts.installs, identity, version, core);
}
