/*
 * An operator at the consoles of the boards of cluster.h, and a program that runs the story which its first argument
 * names.
 */
#ifndef STORY_H
#define STORY_H

#include "cluster.h"

typedef struct story {
  const char *name;
  void (*run)(void);
} story;

/* Defined by the program, and ended by one without a name. Each runs in a cluster that is open and has no boards. */
extern const story stories[];

/* The further arguments of the program are these files of wasm/test/. V2 and LARGE both take over from V1. */
typedef enum story_file { V1, V2, V3, LARGE, STORY_FILES } story_file;

#define EXPECT(condition) ((condition) ? (void)0 : story_fail(__LINE__, #condition))
#define AWAIT(condition) \
  for (uint32_t waited = 0; !(condition); story_pass(1)) (waited++ < 600 ? (void)0 : story_fail(__LINE__, #condition))

void story_fail(int line, const char *condition);
void story_pass(uint32_t beats);
/* Types a line, waits for the response, and returns whether it contains a text. */
int story_says(uint32_t id, const char *line, const char *text);
/* Waits until this board, which is a voter, leads. */
void story_lead(uint32_t id);
int story_agree(uint32_t one, uint32_t other);

/* Boards that start from here on have a key, slots, and the image V1. */
void story_use_files(void);
/* Gives a board another image for its next start. */
void story_flash(uint32_t id, story_file file);
const uint8_t *story_sha256(story_file file);

#endif
