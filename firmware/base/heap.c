#include "heap.h"

#include <stddef.h>
#include <string.h>

/*
 * Blocks lie one after the other. Each begins with 2 bytes: its length in units, these bytes included, and whether it is in use.
 * They begin 2 bytes before a multiple of 4, so that what follows is aligned.
 */
#define HEAD 2u
#define UNIT 4u
#define IN_USE 1u
/* From so many bytes on, blocks are aligned to 8. */
#define LARGE 128u

static uint32_t length_of(const uint8_t *block) {
  uint16_t head;
  memcpy(&head, block, sizeof head);
  return (uint32_t)(head >> 1) * UNIT;
}

static int is_free(const uint8_t *block) {
  uint16_t head;
  memcpy(&head, block, sizeof head);
  return (head & IN_USE) == 0;
}

static void set(uint8_t *block, uint32_t length, uint32_t in_use) {
  const uint16_t head = (uint16_t)(length / UNIT << 1 | in_use);
  memcpy(block, &head, sizeof head);
}

/* Bytes that a block takes for what was asked. */
static uint32_t length_for(uint32_t bytes) { return (bytes + HEAD + UNIT - 1) / UNIT * UNIT; }

void mr_heap_begin(mr_heap *heap, void *memory, uint32_t bytes) {
  if (bytes > MR_HEAP_MAX + UNIT) bytes = MR_HEAP_MAX + UNIT;
  heap->start = (uint8_t *)memory + HEAD;
  heap->end = heap->start + (bytes - UNIT) / UNIT * UNIT;
  heap->free = heap->start;
  heap->reached = heap->start;
  set(heap->start, (uint32_t)(heap->end - heap->start), 0);
}

/* The length of a free block, once those after it that are free are a part of it. */
static uint32_t join(const mr_heap *heap, uint8_t *block) {
  uint32_t length = length_of(block);
  while (block + length < heap->end && is_free(block + length)) length += length_of(block + length);
  set(block, length, 0);
  return length;
}

/* Makes a block of a free one's start; what is left stays free. */
static void use(mr_heap *heap, uint8_t *block, uint32_t length, uint32_t wanted) {
  if (length > wanted) set(block + wanted, length - wanted, 0);
  set(block, wanted, IN_USE);
  if (block + wanted > heap->reached) heap->reached = block + wanted;
}

void *mr_heap_take(mr_heap *heap, uint32_t bytes) {
  if (bytes > MR_HEAP_MAX - HEAD) return NULL;
  const uint32_t wanted = length_for(bytes);
  int is_first = 1;
  for (uint8_t *block = heap->free; block < heap->end; block += length_of(block)) {
    if (!is_free(block)) continue;
    if (is_first) heap->free = block;
    is_first = 0;
    uint32_t length = join(heap, block);
    const uint32_t gap = bytes >= LARGE && ((uintptr_t)block + HEAD) % 8 != 0 ? UNIT : 0;
    if (length < wanted + gap) continue;
    if (gap > 0) {
      set(block, gap, 0);
      block += gap;
      length -= gap;
    }
    use(heap, block, length, wanted);
    return block + HEAD;
  }
  return NULL;
}

void mr_heap_give(mr_heap *heap, void *given) {
  if (given == NULL) return;
  uint8_t *block = (uint8_t *)given - HEAD;
  set(block, length_of(block), 0);
  if (block < heap->free) heap->free = block;
}

void *mr_heap_resize(mr_heap *heap, void *given, uint32_t bytes) {
  if (given == NULL) return mr_heap_take(heap, bytes);
  const uint32_t held = length_of((uint8_t *)given - HEAD) - HEAD;
  if (bytes <= held) return given;
  void *moved = mr_heap_take(heap, bytes);
  if (moved == NULL) return NULL;
  memcpy(moved, given, held);
  mr_heap_give(heap, given);
  return moved;
}

uint32_t mr_heap_needed(const mr_heap *heap) { return (uint32_t)(heap->reached - heap->start) + UNIT; }
