/* The machine that runs, and the next one: their digests for hellos, and the consequences of the switch from one to the other. */
#include <string.h>

#include "crc32c.h"
#include "internal.h"
#include "metalraft/engine.h"
#include "sha256.h"

static void digest_name(const char *name, uint8_t digest[MR_SHA256_BYTES]) {
  mr_sha256 hash;
  mr_sha256_begin(&hash);
  mr_sha256_update(&hash, name, strlen(name));
  mr_sha256_finish(&hash, digest);
}

static uint32_t name_crc(const mr_node *node) { return mr_crc32c(0, node->options.machine->name, strlen(node->options.machine->name)); }

void mr_version_next_changed(mr_node *node) {
  const char *next = mr_machine_status(node)->next;
  uint8_t sha256[MR_SHA256_BYTES] = {0};
  if (next != NULL) digest_name(next, sha256);
  if (memcmp(sha256, node->upgrade.next_sha256, sizeof sha256) == 0) return;
  memcpy(node->upgrade.next_sha256, sha256, sizeof sha256);
  node->upgrade.has_next = next != NULL;
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) node->hellos[i].has_next_machine = 0;
  node->duties.failed_index = node->duties.rehearse_at = node->duties.awaited = 0;
}

void mr_version_start(mr_node *node) {
  digest_name(node->options.machine->name, node->machine_sha256);
  node->upgrade.name_crc = name_crc(node);
  mr_version_next_changed(node);
}

void mr_version_changed(mr_node *node) {
  node->counts.changes++;
  mr_clock_advance(node);
  if (node->options.machine->extension == NULL || name_crc(node) == node->upgrade.name_crc) return;
  for (unsigned i = 0; i < MR_NODE_PEERS; i++) node->hellos[i].has_same_machine = node->hellos[i].has_next_machine;
  mr_version_start(node);
  node->upgrade.needs_snapshot = 1;
  node->deployment.index = 0;
  node->deployment.state = MR_DEPLOY_WAITING;
  if (node->running) mr_node_log(node, "switched to the machine \"%.21s\"", node->options.machine->name);
}

int mr_version_is_deployable(const mr_node *node) {
  return node->options.aead != NULL && !node->options.unsealed_too && mr_machine_versions(node) != NULL;
}

int mr_version_has_slots(const mr_node *node) {
  return node->options.slots != NULL && mr_machine_versions(node) != NULL && strcmp(mr_engine_name(), "wasm2c") != 0;
}

int mr_version_stall(mr_node *node, uint64_t switch_index) {
  /* The first machine of a log is in no slot, and a member that is alone has nobody to ask. */
  const int is_deployed = switch_index > 0 || node->log.state.snapshot_index > 0;
  if (!is_deployed || node->core.state->members == 1 || !mr_version_is_deployable(node) || !mr_version_has_slots(node)) return 0;
  if (mr_machine_versions(node)->missing == NULL) return 0;
  node->deployment.is_stalled = 1;
  node->deployment.switch_index = switch_index;
  node->deployment.state = MR_DEPLOY_WAITING;
  mr_node_log(node, "the log names a machine that this board lacks, and waits for a member that has it. If none has, flash that "
                    "machine, or erase the log");
  return 1;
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
