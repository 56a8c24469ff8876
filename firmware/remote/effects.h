/* The effects of a remote node: every one becomes a frame, and one that returns a value waits for the driver's response. */
#ifndef METALRAFT_REMOTE_EFFECTS_H
#define METALRAFT_REMOTE_EFFECTS_H

#include "metalraft/core.h"

/* Their context is the metalraft_remote_node. */
extern const metalraft_effects remote_effects;

/* The imports' names, in the order of their numbers, with a space between. */
extern const char remote_import_names[];

#endif
