/* The heap: blocks that are taken, resized and given back in any order keep their content, and all memory is free at the end. */
#include "heap.h"

#include <stdio.h>
#include <string.h>

#include "random.h"

#define BLOCKS 200u
#define STEPS 300000u

/* Enough for a heap with long heads. */
static uint64_t memory[32768];
static uint32_t heap_bytes;
static int failures;

static void expect(int holds, const char *what) {
  if (holds) return;
  if (failures++ < 10) fprintf(stderr, "failed: %s\n", what);
}

typedef struct block {
  uint8_t *at;
  uint32_t length;
  uint8_t filled;
} block;

static int is_whole(const block *one, uint32_t length) {
  for (uint32_t i = 0; i < length; i++) {
    if (one->at[i] != one->filled) return 0;
  }
  return 1;
}

static void fill(block *one, uint32_t length, uint32_t step) {
  expect((uintptr_t)one->at % (length >= 128 ? 8 : 4) == 0, "a block is aligned");
  expect(one->at > (uint8_t *)memory && one->at + length <= (uint8_t *)memory + heap_bytes, "it lies in the memory");
  one->length = length;
  one->filled = (uint8_t)step;
  memset(one->at, one->filled, length);
}

static void churn(uint32_t bytes) {
  block blocks[BLOCKS] = {{0}};
  heap_bytes = bytes;
  mr_heap heap;
  uint64_t random_state = 5;
  uint32_t refused = 0;
  mr_heap_begin(&heap, memory, bytes);
  for (uint32_t step = 0; step < STEPS; step++) {
    block *one = &blocks[mr_random(&random_state) % BLOCKS];
    const uint32_t length = mr_random(&random_state) % (mr_random(&random_state) % 8 == 0 ? bytes / 12 : 60);
    if (one->at != NULL) expect(is_whole(one, one->length), "what was written stays");
    if (one->at != NULL && mr_random(&random_state) % 3 != 0) {
      mr_heap_give(&heap, one->at);
      one->at = NULL;
      continue;
    }
    const uint32_t kept = one->at == NULL ? 0 : one->length < length ? one->length : length;
    uint8_t *taken = mr_heap_resize(&heap, one->at, length);
    if (taken == NULL) {
      refused++;
      continue;
    }
    one->at = taken;
    expect(is_whole(one, kept), "a block that is resized keeps its bytes");
    fill(one, length, step);
  }
  expect(refused > 0 && refused < STEPS / 4, "it was full now and then");
  for (uint32_t i = 0; i < BLOCKS; i++) mr_heap_give(&heap, blocks[i].at);
  expect(mr_heap_take(&heap, bytes) == NULL, "more than all is refused");
  expect(mr_heap_take(&heap, bytes - 12) != NULL, "all comes back as one block");
  expect(mr_heap_take(&heap, 4) == NULL && mr_heap_needed(&heap) <= bytes, "and then there is no room");
}

int main(void) {
  mr_heap heap;
  churn(32768);
  churn(sizeof memory);
  mr_heap_begin(&heap, memory, 1024);
  for (int i = 0; i < 10; i++) expect(mr_heap_take(&heap, 10) != NULL, "there is room");
  expect(mr_heap_needed(&heap) == 10 * 12 + 4, "a block takes 2 bytes more, rounded up to 4");
  void *last = mr_heap_take(&heap, 500);
  expect(mr_heap_resize(&heap, last, 800) == last, "the last block grows in place");
  expect(mr_heap_resize(&heap, last, 200) == last && mr_heap_take(&heap, 300) != NULL, "shrinking it frees the rest");
  void *moved = mr_heap_resize(&heap, last, 300);
  expect(moved != NULL && moved != last && mr_heap_resize(&heap, moved, 200) == last, "shrinking undoes a move");
  if (failures == 0) printf("heap: all well\n");
  return failures == 0 ? 0 : 1;
}
