/* Typed bytes at the console of a board that is alone, with the store or a machine. No line may stop the board. */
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
  fuzz_open(1, fuzz_take(&input, 1), NULL, NULL);
  fuzz_isolate(1);
  mr_console_init(&console, cluster_board(1), print, NULL);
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
