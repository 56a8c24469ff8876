/* Datagrams before decryption: a stranger edits those that it has overheard. No board may stop, or change its log or its term. */
#include <string.h>

#include "support.h"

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

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  fuzz_input input = {data, size};
  count = 0;
  fuzz_open(FUZZ_BOARDS, 0, FUZZ_KEY, overhear);
  fuzz_isolate(FUZZ_BOARDS);
  while (input.length > 0) {
    uint8_t bytes[FUZZ_DATAGRAM] = {0}, framed[FUZZ_DATAGRAM];
    const uint32_t way = fuzz_take(&input, 1), sample = fuzz_take(&input, 1) % count, to = 1 + (way & 1);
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
  cluster_close();
  return 0;
}
