/* The chunks of a deployed file, edited on their way. Only the fetch's slot is written, and only the right file has the digest. */
#include <string.h>

#include "bytes.h"
#include "fetch.h"
#include "support.h"

#define SECTOR 4096u
#define SECTORS 8u
#define SLOT_BYTES (SECTOR * SECTORS / 2)

static uint8_t cells[SECTOR * SECTORS], blank[SLOT_BYTES];

/* The edited response to the next request, as a message on the heap. */
static uint8_t *next_response(fuzz_input *input, const mr_fetch *fetch, mr_wasm_span file, uint32_t *length) {
  uint8_t message[MR_NODE_MESSAGE] = {0};
  const uint32_t way = fuzz_take(input, 1);
  mr_rpc rpc = mr_fetch_request(fetch);
  rpc = (mr_rpc){.kind = rpc.kind, .is_response = 1, .peer = 2, .incarnation = rpc.incarnation, .number = rpc.number};
  if ((way & 1) != 0) rpc.number = fuzz_take(input, 4);
  mr_fetch_serve(&rpc, file.bytes, file.length, (way >> 4) * 128 % (sizeof message - MR_RPC_RESPONSE_BYTES));
  *length = mr_rpc_encode(message, 7, 1, &rpc);
  if (rpc.length > 0) memcpy(message + MR_RPC_RESPONSE_BYTES, rpc.payload, rpc.length);
  if ((way & 2) != 0) fuzz_edit(input, message, *length);
  if ((way & 4) != 0) *length = fuzz_take(input, 2) % sizeof message;
  if ((way & 8) != 0) mr_put_u32(message + METALRAFT_HEADER_OFFSET_LENGTH, *length);
  return fuzz_copy(message, *length);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  fuzz_input input = {data, size};
  nor_model nor;
  const mr_slots slots = {&nor.device, cells};
  mr_wasm_file files[2];
  const uint32_t choice = fuzz_take(&input, 1);
  const mr_wasm_span file = fuzz_file(choice >> 1);
  mr_fetch fetch = {.slot = choice & 1};
  memcpy(fetch.sha256, files[mr_wasm_file_read(files, file.bytes, file.length) - 1].version.sha256, MR_SHA256_BYTES);
  nor_init(&nor, cells, SECTOR, SECTORS);
  memset(blank, 0xff, sizeof blank);
  mr_fetch_result result = MR_FETCH_MORE;
  while (input.length > 0 && (result == MR_FETCH_MORE || result == MR_FETCH_IGNORED)) {
    uint32_t length;
    mr_rpc response;
    uint8_t *message = next_response(&input, &fetch, file, &length);
    if (mr_rpc_decode(message, length, &response)) result = mr_fetch_take(&fetch, &slots, &response);
    free(message);
  }
  fuzz_expect(nor.violations == 0, "flash is programmed where it is not erased");
  fuzz_expect(memcmp(cells + (1 - fetch.slot) * SLOT_BYTES, blank, SLOT_BYTES) == 0, "the other slot is written");
  if (result != MR_FETCH_WHOLE) return 0;
  const mr_wasm_span fetched = {mr_slot_file(&slots, fetch.slot), fetch.length};
  const int is_same = fetched.length == file.length && memcmp(fetched.bytes, file.bytes, file.length) == 0;
  uint8_t sha256[MR_SHA256_BYTES];
  mr_wasm_identity(fetched, sha256);
  fuzz_expect((memcmp(sha256, fetch.sha256, sizeof sha256) == 0) == is_same, "the digest errs");
  return 0;
}
