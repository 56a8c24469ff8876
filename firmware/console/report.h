/* The lines that a board logs when it starts, the same on all ports. */
#ifndef MR_REPORT_H
#define MR_REPORT_H

#include "node.h"

#ifdef __cplusplus
extern "C" {
#endif

#define MR_REPORT_LINE 120u

/* Which node this is, and which core it runs: the digest that `sha256sum build/metalraft.wasm` prints. */
void mr_report_core(const metalraft_core *core, uint32_t id, char text[MR_REPORT_LINE]);

/* Logs the state that the node has found in its log. */
void mr_report_log(const mr_node *node, char text[MR_REPORT_LINE]);

#ifdef __cplusplus
}
#endif

#endif
