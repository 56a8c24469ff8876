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
  const int is_due = response->incarnation == mr_get_u32(fetch->sha256) && response->number == fetch->received &&
                     (fetch->received == 0 || response->index == fetch->length);
  const int is_chunk = response->length > 0 && (end == response->index || (end < response->index && end % MR_SLOT_PAGE == 0));
  if (!is_due || !is_chunk) return MR_FETCH_IGNORED;
  if (response->index > mr_slot_capacity(slots)) return MR_FETCH_TOO_LARGE;
  fetch->length = (uint32_t)response->index;
  if (mr_slot_write(slots, fetch->slot, fetch->received, response->payload, response->length) != 0) return MR_FETCH_DAMAGED;
  fetch->received = (uint32_t)end;
  if (fetch->received < fetch->length) return MR_FETCH_MORE;
  return mr_slot_has(slots, fetch->slot, fetch->length, fetch->sha256) ? MR_FETCH_WHOLE : MR_FETCH_DAMAGED;
}

void mr_fetch_serve(mr_rpc *response, const uint8_t *file, uint32_t length, uint32_t room) {
  const uint32_t chunk = room < MR_FETCH_CHUNK ? room / MR_SLOT_PAGE * MR_SLOT_PAGE : MR_FETCH_CHUNK;
  response->index = length;
  if (response->number >= length) return;
  response->payload = file + response->number;
  response->length = length - response->number < chunk ? length - response->number : chunk;
}
