/* The parts of a file from `metalraft machine build` (docs/reference/wasm-interface.md). host/wasm-machine/file.ts writes it. */
#ifndef MR_WASM_FILE_H
#define MR_WASM_FILE_H

#include <stdint.h>

#include "versions.h"

/* The address of a machine's state in its memory. */
#define MR_WASM_STATE 1312u
/* The format of a machine that can tell the date from a guessed time. It is the latest. */
#define MR_WASM_DATE_FORMAT 3u

typedef struct mr_wasm_span {
  const uint8_t *bytes;
  uint32_t length;
} mr_wasm_span;

/* All spans point into the file. A section that it lacks is empty. */
typedef struct mr_wasm_file {
  /* The first field, so that a version leads to its file. */
  mr_version version;
  uint32_t format;
  uint32_t memory_bytes;
  uint32_t state_bytes;
  uint32_t timer_count;
  /* The stack that the notes request for WAMR's fast interpreter; 0 if the default is enough. */
  uint32_t stack_bytes;
  /* Without the custom sections. */
  mr_wasm_span module;
  /* Tables, with rows of | u32 key | text | 0 |. */
  mr_wasm_span calls;
  mr_wasm_span enums;
  mr_wasm_span texts;
  /* Rows of | u16 from | u16 to | u16 bytes |. */
  mr_wasm_span copies;
} mr_wasm_file;

/* Reads a file, and the previous machine in it. Returns the number of machines, the oldest first; 0 if it is no machine's file. */
uint32_t mr_wasm_file_read(mr_wasm_file files[2], const uint8_t *bytes, uint32_t length);

/* The SHA-256 that names a file. The section of notes, with the names of its enums, does not count, unless it is damaged. */
void mr_wasm_identity(mr_wasm_span file, uint8_t sha256[MR_SHA256_BYTES]);

/* Takes the first row off a table, and returns its text; NULL at the end. */
const char *mr_wasm_next_row(mr_wasm_span *table, uint32_t *key);

/* The text of a key; NULL if the table lacks it. */
const char *mr_wasm_find_row(mr_wasm_span table, uint32_t key);

#endif
