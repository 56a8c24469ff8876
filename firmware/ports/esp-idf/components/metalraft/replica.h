/* The member's thread (replica.c), as the calls of other tasks (calls.c) see it. Only that thread touches the node. */
#ifndef ESP_REPLICA_H
#define ESP_REPLICA_H

#include "console.h"
#include "metalraft.h"

/* A call that waits on its task's stack. */
typedef struct replica_call {
  /* Runs on the member's thread, and sees to it that mr_replica_complete is called, at once or later. */
  void (*run)(struct replica_call *call, mr_console *console);
  struct replica_call *next;
  /* Why it was not carried out. */
  const char *error;
  bool is_complete;
} replica_call;

/* Hands a call to the member's thread, and waits for its end. Returns NULL, or why it was not run. */
const char *mr_replica_run(replica_call *call);

/* Ends a call, which must not be touched afterwards. */
void mr_replica_complete(replica_call *call);

/* The console, if the caller is the member's thread in a callback; otherwise NULL. */
mr_console *mr_replica_own_console(void);

#endif
