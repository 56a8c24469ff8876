#include "report.h"

#include <stdio.h>
#include <string.h>

#include "sha256.h"

void mr_report_core(const metalraft_core *core, uint32_t id, char text[MR_REPORT_LINE]) {
  char digest[MR_SHA256_HEX];
  mr_sha256_hex(core->sha256, digest);
  const char *kind = strcmp(mr_engine_name(), "fast") == 0 || strcmp(mr_engine_name(), "classic") == 0 ? "interpreter" : "engine";
  snprintf(text, MR_REPORT_LINE, "node %lu, core %s, %s %s", (unsigned long)id, digest, mr_engine_name(), kind);
}

void mr_report_log(const mr_node *node, char text[MR_REPORT_LINE]) {
  const mr_flash_state *state = &node->log.state;
  snprintf(text, MR_REPORT_LINE, "started in term %llu, with a log up to entry %llu", (unsigned long long)state->term,
           (unsigned long long)state->last);
}
