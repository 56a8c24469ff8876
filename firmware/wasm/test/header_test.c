/* The header of kinds.ts, on a member that returns a command's arguments and refuses every query. */
#include <inttypes.h>
#include <stdio.h>

#include "kinds.wasm.h"

metalraft_outcome metalraft_replica_propose(const void *command, uint32_t length, metalraft_reply *reply) {
  const uint8_t *bytes = command;
  for (uint32_t i = 0; i < length; i++) printf("%02x%s", bytes[i], i + 1 == length ? "\n" : "");
  reply->length = length - 4;
  memcpy(reply->result, bytes + 4, reply->length);
  return METALRAFT_DONE;
}

metalraft_outcome metalraft_replica_query(const void *query, uint32_t length, metalraft_consistency consistency,
                                          metalraft_reply *reply) {
  (void)query, (void)length, (void)consistency;
  reply->code = 1;
  reply->reason = "refused";
  return METALRAFT_DONE;
}

int main(void) {
  kinds_push_result got;
  metalraft_reply reply;
  if (kinds_push(-3, UINT64_MAX, -9, 0.25f, true, "lawn", &got, NULL) != METALRAFT_DONE) return 1;
  printf("%d %" PRIu64 " %" PRId64 " %g %d %s\n", got.small, got.wide, got.signed_, got.ratio, got.isOn, got.label);
  if (kinds_push(0, 0, 0, 0, false, "nine long", NULL, &reply) == METALRAFT_NOT_DONE) puts(reply.reason);
  if (kinds_sample(1, METALRAFT_LOCAL, NULL, &reply) == METALRAFT_NOT_DONE) puts(reply.reason);
  return 0;
}
