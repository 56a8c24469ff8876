/* Three boards of cluster.h with wasm/test/tally-1.ts, which may be flashed with tally-2.ts. Board 2 submits the commands. */
#ifndef TALLY_H
#define TALLY_H

#include "cluster.h"

#define TALLY_MEMBERS 3u
#define TALLY_IN_FLIGHT (-1)

/* Reads the two files that the program's arguments name. */
void tally_load(int count, char **arguments);
/* Opens the cluster, and starts its boards with the first file. */
void tally_open(void);
/* Boards that start from here on have the second file. */
void tally_use_next(void);
void tally_pass(uint32_t beats);

/* These take a line of the console. The outcome is TALLY_IN_FLIGHT, and later a metalraft_outcome. */
void tally_submit(const char *line, int *outcome);
void tally_commit(const char *line);
uint32_t tally_query(uint32_t id, const char *line);

#endif
