#include "line.h"

mr_line_result mr_line_take(mr_line *line, char byte) {
  if (byte != '\n' && byte != '\r') {
    line->is_too_long |= line->length == sizeof line->text - 1;
    if (!line->is_too_long) line->text[line->length++] = byte;
    return MR_LINE_OPEN;
  }
  const int is_too_long = line->is_too_long;
  const uint32_t length = line->length;
  line->text[length] = '\0';
  line->length = 0;
  line->is_too_long = 0;
  if (is_too_long) return MR_LINE_TOO_LONG;
  return length == 0 ? MR_LINE_OPEN : MR_LINE_WHOLE;
}
