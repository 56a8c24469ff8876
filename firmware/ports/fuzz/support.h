/*
 * The common parts of the fuzz targets. Most inputs are lists of edits to a valid sample, so that they pass the first checks.
 * An input gives the same run each time.
 */
#ifndef FUZZ_SUPPORT_H
#define FUZZ_SUPPORT_H

#include <stdio.h>
#include <stdlib.h>

#include "cluster.h"
#include "wasm_machine.h"

#define FUZZ_KEY "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define FUZZ_BOARDS 2u
#define FUZZ_SAMPLES 64u
#define FUZZ_DATAGRAM (MR_AEAD_BYTES + MR_NODE_MESSAGE)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

typedef struct fuzz_input {
  const uint8_t *bytes;
  size_t length;
} fuzz_input;

/* Takes a number of up to four bytes off the front. Beyond the end, the bytes are 0. */
uint32_t fuzz_take(fuzz_input *input, unsigned bytes);

/* Overwrites a part of a buffer: | u16 offset | u8 count | bytes |. Returns the end of that part. */
uint32_t fuzz_edit(fuzz_input *input, uint8_t *buffer, uint32_t capacity);

/* A copy on the heap, so that the sanitizer sees any access beyond its end. The caller frees it. */
uint8_t *fuzz_copy(const uint8_t *bytes, size_t length);

/* Reports a finding. */
void fuzz_expect(int holds, const char *flaw);

/* One of the machines in the directory `machines`: typed, with a previous one, or of interface 1. */
mr_wasm_span fuzz_file(uint32_t choice);

/* Opens a cluster whose first board leads. `choice` picks the store or a machine. */
void fuzz_open(uint32_t boards, uint32_t choice, const char *key, cluster_tap *tap);

/* From here on, the boards' own datagrams are lost. Each board then sees only the input, which may name any id. */
void fuzz_isolate(uint32_t boards);

/* Lets a board take what waits for it. Returns 0 if it has stopped. */
int fuzz_tick(uint32_t id);

#endif
