/* This board's member of the cluster, started from the settings. */
#ifndef ESP_MEMBER_H
#define ESP_MEMBER_H

#include <stdbool.h>

/* The label of the log's partition in partitions.csv. */
#define MEMBER_PARTITION "raftlog"

/* Returns NULL, or the problem. */
const char *member_start(void);
void member_stop(void);

/* Whether the member has started, has not stopped or failed, and knows no leader. */
bool member_lacks_leader(void);

#endif
