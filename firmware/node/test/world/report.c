/* The output of a run: its trace, its broken rule, and its counters. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "world.h"

int is_verbose;

/* A hash table by the name's address. */
static struct {
  const char *name;
  unsigned long value;
} counters[509];

void trace(const board *own, const char *format, ...) {
  va_list arguments;
  if (!is_verbose) return;
  printf("%7.2f ", board_time / 1000.0);
  if (own != NULL) printf("node %u: ", own->id);
  va_start(arguments, format);
  vprintf(format, arguments);
  va_end(arguments);
  putchar('\n');
}

static void trace_status(const board *own) {
  const metalraft_node *state = raft(own);
  const mr_deployment *deployment = &own->node.deployment;
  trace(own,
        "term %u, leader %u, snapshot %u, applied %u, last %u, %s %u members, version %u, deployment %u in state %d%s",
        (unsigned)state->term, state->leader, (unsigned)state->snapshot_index, (unsigned)state->applied,
        (unsigned)state->last, mr_node_member(&own->node, own->id) == NULL ? "outside" : "among", state->members,
        version_of(own), (unsigned)deployment->index, deployment->state, deployment->is_stalled ? ", stalled" : "");
}

void expect(const board *own, int holds, const char *flaw) {
  if (holds) return;
  EACH_BOARD(each) {
    if (is_up(each) && each->node.running) trace_status(each);
  }
  is_verbose = 1;
  trace(own, "%s", flaw);
  exit(1);
}

uint32_t count(const char *name, uint32_t amount) {
  size_t at = (uintptr_t)name % LENGTH(counters);
  while (counters[at].name != NULL && counters[at].name != name) at = (at + 1) % LENGTH(counters);
  counters[at].name = name;
  counters[at].value += amount;
  return amount;
}

void print_counts(void) {
  for (size_t at = 0; at < LENGTH(counters); at++) {
    if (counters[at].name != NULL) printf("%s\t%lu\n", counters[at].name, counters[at].value);
  }
}
