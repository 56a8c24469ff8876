/* Datagrams after decryption: a peer with the key sends edited messages and requests. It may lie, so a board may stop. */
#include <string.h>

#include "bytes.h"
#include "support.h"

#define MAX_MESSAGES 128u

static struct {
  uint32_t length;
  uint8_t bytes[MR_NODE_MESSAGE];
} samples[FUZZ_SAMPLES];
static uint32_t count;

static void add_sample(const uint8_t *message, uint32_t length) {
  if (count == FUZZ_SAMPLES) return;
  memcpy(samples[count].bytes, message, length);
  samples[count++].length = length;
}

static void overhear(uint32_t to, const uint8_t *frame, uint32_t length) {
  (void)to;
  add_sample(frame + MR_FRAME_HEADER, length - MR_FRAME_HEADER);
}

/* Each kind of request and response, and then the messages of a cluster without a key. */
static void collect_samples(void) {
  uint8_t message[MR_RPC_RESPONSE_BYTES];
  for (uint32_t kind = 2 * MR_RPC_STATUS; kind <= 2 * MR_RPC_FETCH + 1; kind++) {
    const mr_rpc rpc = {.kind = (uint8_t)(kind / 2), .is_response = kind % 2, .term = 1, .incarnation = 1, .number = 1};
    add_sample(message, mr_rpc_encode(message, 0, 0, &rpc));
  }
  fuzz_open(FUZZ_BOARDS, 0, NULL, overhear);
  cluster_close();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  fuzz_input input = {data, size};
  if (count == 0) collect_samples();
  fuzz_open(FUZZ_BOARDS, fuzz_take(&input, 1), FUZZ_KEY, NULL);
  fuzz_isolate(FUZZ_BOARDS);
  for (uint32_t sent = 0; sent < MAX_MESSAGES && input.length > 0; sent++) {
    uint8_t message[MR_NODE_MESSAGE] = {0}, sealed[FUZZ_DATAGRAM];
    const uint32_t way = fuzz_take(&input, 1), sample = fuzz_take(&input, 1) % count, to = 1 + (way & 1), from = 3 - to;
    uint32_t length = samples[sample].length;
    memcpy(message, samples[sample].bytes, length);
    for (uint32_t edits = way >> 6; edits > 0; edits--) {
      const uint32_t end = fuzz_edit(&input, message, sizeof message);
      if (end > length || (way & 2) != 0) length = end;
    }
    mr_put_u32(message + METALRAFT_HEADER_OFFSET_FROM, from);
    mr_put_u32(message + METALRAFT_HEADER_OFFSET_TO, to);
    mr_put_u64(message + METALRAFT_HEADER_OFFSET_CLUSTER, cluster_board(to)->options.plan.cluster);
    if ((way & 4) == 0) mr_put_u32(message + METALRAFT_HEADER_OFFSET_LENGTH, length);
    if ((way & 8) != 0) cluster_pass();
    cluster_throw_in(to, sealed, mr_aead_wrap(cluster_board(from)->options.aead, to, message, length, sealed, sizeof sealed));
    if (!fuzz_tick(to)) break;
  }
  cluster_close();
  return 0;
}
