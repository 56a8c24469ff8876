/* The words of a typed line, and its response. */
#ifndef ESP_WORDS_H
#define ESP_WORDS_H

#include <stdio.h>
#include <string.h>

/* The rest of a line that begins with a word; NULL if it begins with another. */
static inline char *after(char *line, const char *word) {
  const size_t length = strlen(word);
  if (strncmp(line, word, length) != 0) return NULL;
  if (line[length] == '\0') return line + length;
  return line[length] == ' ' ? line + length + 1 : NULL;
}

static inline void respond(const char *problem, const char *success) {
  printf("%s%s\n", problem == NULL ? "" : "refused: ", problem == NULL ? success : problem);
}

#endif
