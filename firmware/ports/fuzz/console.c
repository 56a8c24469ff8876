/* Typed bytes at the console of a board that is alone or blank, with the store or a machine. No line may stop the board. */
#include "console.h"

#include <string.h>

#include "line.h"
#include "support.h"

static void print(void *context, const char *line) {
  (void)context;
  fuzz_expect(strpbrk(line, "\r\n") == NULL, "a response has several lines");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  static mr_console console;
  fuzz_input input = {data, size};
  mr_line line = {0};
  const uint32_t choice = fuzz_take(&input, 1);
  fuzz_open(1, choice, (choice & 64) != 0 ? FUZZ_KEY : NULL, NULL);
  if ((choice & 128) != 0) {
    cluster_remove(1);
    cluster_start(1, 0, CLUSTER_SECTORS);
  }
  fuzz_isolate(1);
  mr_console_init(&console, cluster_board(1), print, NULL);
  console.own_address = "board:1";
  for (size_t at = 0; at <= input.length; at++) {
    if (mr_line_take(&line, at < input.length ? (char)input.bytes[at] : '\n') != MR_LINE_WHOLE) continue;
    char *text = (char *)fuzz_copy((const uint8_t *)line.text, strlen(line.text) + 1);
    mr_console_line(&console, text);
    free(text);
    cluster_pass();
    fuzz_expect(fuzz_tick(1), "a line has stopped the board");
  }
  cluster_close();
  return 0;
}
