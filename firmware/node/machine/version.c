/* The machine that runs, and the next one: their digests for hellos, and the consequences of the switch from one to the other. */
#include <string.h>

#include "internal.h"
#include "sha256.h"

static void digest_name(const char *name, uint8_t digest[MR_SHA256_BYTES]) {
  mr_sha256 hash;
  mr_sha256_begin(&hash);
  mr_sha256_update(&hash, name, strlen(name));
  mr_sha256_finish(&hash, digest);
}

void mr_version_start(mr_node *node) {
  const char *next = mr_machine_status(node)->next;
  digest_name(node->options.machine->name, node->machine_sha256);
  node->upgrade.has_next = next != NULL;
  if (next != NULL) digest_name(next, node->upgrade.next_sha256);
}

void mr_version_changed(mr_node *node) {
  node->counts.changes++;
  mr_clock_advance(node);
  if (!node->upgrade.has_next || mr_machine_status(node)->next != NULL) return;
  mr_version_start(node);
  node->upgrade.needs_snapshot = 1;
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) node->hellos[i].has_same_machine = node->hellos[i].has_next_machine;
  if (node->running) mr_node_log(node, "switched to the machine \"%.21s\"", node->options.machine->name);
}

static int is_same(const uint8_t *one, const uint8_t *other) { return one != NULL && memcmp(one, other, MR_SHA256_BYTES) == 0; }

void mr_version_compare(const mr_node *node, const uint8_t *running, const uint8_t *next, mr_hello *hello) {
  const mr_upgrade *upgrade = &node->upgrade;
  const int is_ahead = upgrade->has_next && is_same(running, upgrade->next_sha256);
  /* A peer before its switch needs a log that has that switch, or a snapshot. It would misread one that began with this machine. */
  const int is_behind = is_same(next, node->machine_sha256) && (upgrade->needs_snapshot || node->log.state.snapshot_index > 0);
  hello->has_same_machine = is_same(running, node->machine_sha256) || is_ahead || is_behind;
  hello->has_next_machine = is_ahead || (upgrade->has_next && is_same(next, upgrade->next_sha256));
}
