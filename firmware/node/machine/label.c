/*
 * The log's label is the digest of the machine that gives its entries their meaning. Another machine would replay them to another
 * past, so it does not start. The label is written before the first entry: until then, a board may change its machine and its id.
 */
#include <string.h>

#include "internal.h"

int mr_label_store(mr_node *node) {
  const int code = node->is_labelled ? MR_FLASH_OK : mr_flash_log_set_label(&node->log, node->machine_sha256);
  node->is_labelled = code == MR_FLASH_OK;
  return code;
}

int mr_label_check(mr_node *node) {
  uint8_t label[MR_FLASH_LABEL];
  if (node->log.state.last == 0) return 0;
  int code = mr_flash_log_label(&node->log, label);
  node->is_labelled = code > 0;
  /* A machine that can switch names itself in its snapshots. */
  const int is_superseded = node->options.machine->extension != NULL && node->log.state.snapshot_index > 0;
  if (node->is_labelled && !is_superseded && memcmp(label, node->machine_sha256, sizeof label) != 0) {
    mr_node_fail(node, "the log is that of another machine",
                 "go back to that one, build a .wasm machine with --previous, or erase the log if it is not needed");
    return -1;
  }
  /* A stored log may lack the label. */
  if (code == 0) code = mr_label_store(node);
  if (code < 0) mr_node_fail(node, "flash", mr_flash_text(code));
  return code < 0 ? -1 : 0;
}
