/*
 * The cost of sealed datagrams on the emulated board: instructions to agree on a session (both sides together), to seal a message
 * and to open one, for a heartbeat and for the longest message. Prints a line of JSON.
 */
#include <stdio.h>
#include <string.h>

#include "board.h"
#include "metalraft/sizes.h"
#include "aead.h"
#include "semihosting.h"

enum { HEARTBEAT = METALRAFT_MESSAGE_FORMAT_APPEND, LONGEST = METALRAFT_BOARD_MESSAGE, LINE_BYTES = 160 };

static const char KEY[] = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
static mr_aead one, two;
static uint8_t message[LONGEST];
static uint8_t datagram[LONGEST + MR_AEAD_BYTES];

__attribute__((noreturn)) static void fail(void) {
  board_print("metalraft: a message did not get through\n");
  semihosting_exit(BOARD_FAULT);
}

static uint64_t agree(void) {
  mr_aead_opened first, second;
  const uint64_t begin = board_instructions();
  mr_aead_want(&one, 2);
  if (mr_aead_handshake(&one, 0, datagram) != 2) fail();
  if (mr_aead_open(&two, datagram, MR_AEAD_HANDSHAKE, &first) != MR_AEAD_SPOKEN) fail();
  if (mr_aead_open(&one, first.reply, first.reply_length, &second) != MR_AEAD_SPOKEN) fail();
  if (mr_aead_open(&two, second.reply, second.reply_length, &first) != MR_AEAD_SPOKEN) fail();
  return board_instructions() - begin;
}

static void measure(uint32_t length, uint32_t *seal, uint32_t *open) {
  mr_aead_opened opened;
  const uint64_t begin = board_instructions();
  const uint32_t bytes = mr_aead_wrap(&one, 2, message, length, datagram, sizeof datagram);
  const uint64_t sealed = board_instructions();
  if (mr_aead_open(&two, datagram, bytes, &opened) != MR_AEAD_MESSAGE) fail();
  *open = (uint32_t)(board_instructions() - sealed);
  *seal = (uint32_t)(sealed - begin);
}

int main(void) {
  static const uint8_t seed[MR_AEAD_KEY] = {1};
  char line[LINE_BYTES];
  uint32_t seal, open, seal_longest, open_longest;
  if (mr_aead_begin(&one, 1, 1, KEY, seed) != NULL || mr_aead_begin(&two, 2, 1, KEY, seed) != NULL) fail();
  const unsigned long agreed = (unsigned long)agree();
  measure(HEARTBEAT, &seal, &open);
  measure(LONGEST, &seal_longest, &open_longest);
  snprintf(line, sizeof line,
           "{\"agree\":%lu,\"ram\":%lu,\"messages\":[{\"bytes\":%d,\"seal\":%lu,\"open\":%lu},"
           "{\"bytes\":%d,\"seal\":%lu,\"open\":%lu}]}\n",
           agreed, (unsigned long)sizeof one, HEARTBEAT, (unsigned long)seal, (unsigned long)open, LONGEST,
           (unsigned long)seal_longest, (unsigned long)open_longest);
  board_print(line);
  return BOARD_OK;
}
