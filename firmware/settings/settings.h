/* A node's settings, as all ports take them: its plan, and the initial members in text. */
#ifndef MR_SETTINGS_H
#define MR_SETTINGS_H

#include <stdint.h>

#include "metalraft/sizes.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The longest list of members in wire form. */
#define MR_MEMBERS_BYTES METALRAFT_BOARD_CONFIGURATION
/* The same as text, with the closing 0. */
#define MR_MEMBERS_TEXT (METALRAFT_BOARD_NODES * (sizeof "4294967295=," + METALRAFT_BOARD_ADDRESS))
#define MR_MEMBERS_PROBLEM 224u

#define MR_DEFAULT_ELECTION_TIMEOUT 1000u
#define MR_MIN_ELECTION_TIMEOUT 20u
#define MR_MAX_ELECTION_TIMEOUT 3600000u

/* Initial members in wire form. `length` is 0 for a node that will be added to a running cluster. */
typedef struct mr_members {
  uint64_t words[MR_MEMBERS_BYTES / 8];
  uint32_t length;
} mr_members;

/* The plan of a board: MICRO_CAPACITY of the TypeScript hosts. The heartbeat is a tenth of the election timeout, in ms. */
metalraft_plan mr_board_plan(uint64_t cluster, uint32_t id, uint32_t election_timeout);

/* Parses "ID=HOST:PORT,...". Returns 0, or -1 with the rest of a sentence about the setting in `problem`: `has "1=a": its ...`. */
int mr_members_parse(mr_members *members, const char *text, char problem[MR_MEMBERS_PROBLEM]);

/* Parses a decimal number, or a hexadecimal one after "0x". Returns whether the text is one from `min` to `max`. */
int mr_number_parse(const char *text, uint64_t min, uint64_t max, uint64_t *number);

#ifdef __cplusplus
}
#endif

#endif
