/* The header of lists.ts, on a member whose every query returns three records. */
#include <stdio.h>

#include "lists.wasm.h"

static const uint8_t records[] = {1, 0, 0, 0, 0xf9, 0xff, 2, 'h', 'i', 0, 0, 0, 0, 5, 0, 0, 1, 0, 0, 0, 6, 0, 1, '!'};

metalraft_outcome metalraft_replica_propose(const void *command, uint32_t length, metalraft_reply *reply) {
  (void)command, (void)length, (void)reply;
  return METALRAFT_NOT_DONE;
}

metalraft_outcome metalraft_replica_query(const void *query, uint32_t length, metalraft_consistency consistency,
                                          metalraft_reply *reply) {
  (void)query, (void)length, (void)consistency;
  if (reply->capacity < sizeof records) return METALRAFT_NOT_DONE;
  memcpy(reply->result, records, reply->length = sizeof records);
  return METALRAFT_DONE;
}

int main(void) {
  lists_all_result all[4];
  uint32_t numbers[8], count;
  metalraft_reply reply;
  for (uint32_t capacity = 4; capacity >= 2; capacity--) {
    if (lists_all(METALRAFT_LOCAL, all, capacity, &count, &reply) != METALRAFT_DONE) printf("%s", reply.reason);
    for (uint32_t i = 0; i < count; i++) printf("%s %d %s;", all[i].unit == lists_Unit_Bar ? "bar" : "litre", all[i].value, all[i].note);
    puts("");
  }
  if (lists_squares(0, METALRAFT_LOCAL, numbers, 8, &count, NULL) == METALRAFT_DONE) printf("%lu\n", (unsigned long)count);
  return 0;
}
