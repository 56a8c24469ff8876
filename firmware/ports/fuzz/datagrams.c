/* Datagrams before decryption: a stranger edits those that it has overheard. No board may stop, or change its log or its term.
 * A further board is searching, and must not take the stranger for a member. */
#include <string.h>

#include "support.h"

#define SEARCHER (FUZZ_BOARDS + 1)

static struct {
  uint32_t length;
  uint8_t bytes[FUZZ_DATAGRAM];
} overheard[FUZZ_SAMPLES];
static uint32_t count;

static void overhear(uint32_t to, const uint8_t *bytes, uint32_t length) {
  (void)to;
  if (count == FUZZ_SAMPLES) return;
  memcpy(overheard[count].bytes, bytes, length);
  overheard[count++].length = length;
}

static void ignore_outcome(void *context, const mr_completion *completion) { (void)context, (void)completion; }

/* The stranger knows the form of a response to a search. */
static void add_discovery(void) {
  const mr_rpc response = {.kind = MR_RPC_DISCOVER, .is_response = 1, .peer = SEARCHER};
  if (count == FUZZ_SAMPLES) count--;
  overheard[count].length = mr_rpc_encode(overheard[count].bytes, cluster_board(1)->options.plan.cluster, 1, &response);
  count++;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  fuzz_input input = {data, size};
  count = 0;
  fuzz_open(FUZZ_BOARDS, 0, FUZZ_KEY, overhear);
  add_discovery();
  cluster_start(SEARCHER, 0, CLUSTER_SECTORS);
  fuzz_isolate(SEARCHER);
  fuzz_expect(mr_node_join(cluster_board(SEARCHER), NULL, "board:1", ignore_outcome, NULL) == METALRAFT_STATUS_OK, "no search begins");
  while (input.length > 0) {
    uint8_t bytes[FUZZ_DATAGRAM] = {0}, framed[FUZZ_DATAGRAM];
    const uint32_t way = fuzz_take(&input, 1), sample = fuzz_take(&input, 1) % count, to = (way & 8) != 0 ? SEARCHER : 1 + (way & 1);
    const metalraft_node before = *cluster_board(to)->core.state;
    memcpy(bytes, overheard[sample].bytes, overheard[sample].length);
    const uint32_t end = fuzz_edit(&input, bytes, sizeof bytes);
    const uint32_t length = (way & 2) != 0 || end > overheard[sample].length ? end : overheard[sample].length;
    /* A stranger can also make a plain frame with a valid checksum. */
    if ((way & 4) != 0) cluster_throw_in(to, framed, mr_frame_wrap(framed, sizeof framed, bytes, length));
    else cluster_throw_in(to, bytes, length);
    fuzz_expect(fuzz_tick(to), "a stranger has stopped a board");
    const metalraft_node *after = cluster_board(to)->core.state;
    fuzz_expect(after->term == before.term && after->last == before.last, "a stranger has changed a log or a term");
  }
  fuzz_expect(!cluster_board(SEARCHER)->join.has_found, "a search has found the stranger");
  cluster_close();
  return 0;
}
