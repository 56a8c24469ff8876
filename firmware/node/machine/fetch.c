#include "fetch.h"

#include "bytes.h"

mr_rpc mr_fetch_request(const mr_fetch *fetch) {
  return (mr_rpc){.kind = MR_RPC_FETCH,
                  .incarnation = mr_get_u32(fetch->sha256),
                  .number = fetch->received,
                  .payload = fetch->sha256,
                  .length = MR_SHA256_BYTES};
}

mr_fetch_result mr_fetch_take(mr_fetch *fetch, const mr_slots *slots, const mr_rpc *response) {
  const uint64_t end = (uint64_t)fetch->received + response->length;
  if (response->incarnation != mr_get_u32(fetch->sha256) || response->number != fetch->received) return MR_FETCH_IGNORED;
  /* Two builds of one machine may differ in sections that are no part of its identity. */
  if (response->index != 0 && response->index != fetch->length) fetch->received = 0;
  const int is_chunk = response->length > 0 && (end == response->index || (end < response->index && end % MR_SLOT_PAGE == 0));
  if (response->number != fetch->received || !is_chunk) return MR_FETCH_IGNORED;
  if (response->index > mr_slot_capacity(slots)) return MR_FETCH_TOO_LARGE;
  fetch->length = (uint32_t)response->index;
  if (mr_slot_write(slots, fetch->slot, fetch->received, response->payload, response->length) != 0) return MR_FETCH_FAILED;
  fetch->received = (uint32_t)end;
  return fetch->received < fetch->length ? MR_FETCH_MORE : MR_FETCH_WHOLE;
}

void mr_fetch_serve(mr_rpc *response, const uint8_t *file, uint32_t length, uint32_t room) {
  const uint32_t chunk = room < MR_FETCH_CHUNK ? room / MR_SLOT_PAGE * MR_SLOT_PAGE : MR_FETCH_CHUNK;
  response->index = length;
  if (response->number >= length) return;
  response->payload = file + response->number;
  response->length = length - response->number < chunk ? length - response->number : chunk;
}
