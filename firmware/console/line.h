/* Collects typed bytes into lines for the console. */
#ifndef MR_LINE_H
#define MR_LINE_H

#include "console.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef enum mr_line_result {
  /* More has to come. */
  MR_LINE_OPEN,
  /* `text` has a whole line, until the next byte is taken. */
  MR_LINE_WHOLE,
  /* A line has ended that was too long to keep. */
  MR_LINE_TOO_LONG
} mr_line_result;

/* To be zeroed before the first byte. */
typedef struct mr_line {
  uint32_t length;
  int is_too_long;
  char text[MR_CONSOLE_LINE];
} mr_line;

/* Takes a byte. A line ends with a line feed or a carriage return; empty lines are left out. */
mr_line_result mr_line_take(mr_line *line, char byte);

#ifdef __cplusplus
}
#endif

#endif
