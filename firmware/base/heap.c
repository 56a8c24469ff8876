#include "heap.h"

#include <stddef.h>
#include <string.h>

#include "bytes.h"

/*
 * Blocks lie one after the other. Each begins with a head of 2 or 4 bytes: half its length, the head included, and in
 * the lowest bit whether it is in use. A length is a multiple of the unit, which is twice the head. Blocks begin in the
 * middle of a unit, so that what follows the head is aligned.
 */
#define IN_USE 1u
/* The most memory whose lengths fit a head of 2 bytes. */
#define MAX_SMALL_HEAP 131072u
/* From so many bytes on, blocks are aligned to 8. */
#define LARGE 128u

static uint32_t unit_of(const mr_heap *heap) { return 2 * heap->head_bytes; }

static uint32_t length_of(const mr_heap *heap, const uint8_t *block) {
  return ((heap->head_bytes == 2 ? mr_get_u16(block) : mr_get_u32(block)) & ~IN_USE) * 2;
}

static int is_free(const uint8_t *block) { return (block[0] & IN_USE) == 0; }

static void set(const mr_heap *heap, uint8_t *block, uint32_t length, uint32_t in_use) {
  if (heap->head_bytes == 2) mr_put_u16(block, (uint16_t)(length / 2 | in_use));
  else mr_put_u32(block, length / 2 | in_use);
}

/* Bytes that a block takes for what was asked. */
static uint32_t length_for(const mr_heap *heap, uint32_t bytes) {
  return (bytes + heap->head_bytes + unit_of(heap) - 1) / unit_of(heap) * unit_of(heap);
}

/* Bytes by which a block has to begin later to be aligned. */
static uint32_t gap_for(const mr_heap *heap, const uint8_t *block, uint32_t bytes) {
  return bytes >= LARGE ? ((uintptr_t)block + heap->head_bytes) % 8 : 0;
}

void mr_heap_begin(mr_heap *heap, void *memory, uint32_t bytes) {
  heap->head_bytes = bytes <= MAX_SMALL_HEAP ? 2 : 4;
  heap->start = (uint8_t *)memory + heap->head_bytes;
  heap->end = heap->start + (bytes / unit_of(heap) - 1) * unit_of(heap);
  heap->free = heap->start;
  heap->reached = heap->start;
  set(heap, heap->start, (uint32_t)(heap->end - heap->start), 0);
}

/* The length of a block together with the free ones right after it. */
static uint32_t room_at(const mr_heap *heap, const uint8_t *block) {
  uint32_t length = length_of(heap, block);
  while (block + length < heap->end && is_free(block + length)) length += length_of(heap, block + length);
  return length;
}

/* Makes a block of the start of some room; what is left is free. */
static void *use(mr_heap *heap, uint8_t *block, uint32_t room, uint32_t wanted) {
  if (room > wanted) set(heap, block + wanted, room - wanted, 0);
  set(heap, block, wanted, IN_USE);
  if (block + wanted > heap->reached) heap->reached = block + wanted;
  return block + heap->head_bytes;
}

void *mr_heap_take(mr_heap *heap, uint32_t bytes) {
  if (bytes > (uint32_t)(heap->end - heap->start)) return NULL;
  const uint32_t wanted = length_for(heap, bytes);
  int is_first = 1;
  for (uint8_t *block = heap->free; block < heap->end; block += length_of(heap, block)) {
    if (!is_free(block)) continue;
    if (is_first) heap->free = block;
    is_first = 0;
    const uint32_t room = room_at(heap, block);
    const uint32_t gap = gap_for(heap, block, bytes);
    set(heap, block, room, 0);
    if (room < wanted + gap) continue;
    if (gap > 0) set(heap, block, gap, 0);
    return use(heap, block + gap, room - gap, wanted);
  }
  return NULL;
}

void mr_heap_give(mr_heap *heap, void *given) {
  if (given == NULL) return;
  uint8_t *block = (uint8_t *)given - heap->head_bytes;
  set(heap, block, length_of(heap, block), 0);
  if (block < heap->free) heap->free = block;
}

void *mr_heap_resize(mr_heap *heap, void *given, uint32_t bytes) {
  if (given == NULL) return mr_heap_take(heap, bytes);
  uint8_t *block = (uint8_t *)given - heap->head_bytes;
  const uint32_t held = length_of(heap, block) - heap->head_bytes;
  const uint32_t room = room_at(heap, block);
  const int fits = bytes <= room - heap->head_bytes && gap_for(heap, block, bytes) == 0;
  /* A block that shrinks takes an earlier place if it can: that undoes the move that its growth has made. */
  uint8_t *moved = fits && length_for(heap, bytes) >= length_of(heap, block) ? NULL : mr_heap_take(heap, bytes);
  if (fits && (moved == NULL || moved > block)) {
    mr_heap_give(heap, moved);
    mr_heap_give(heap, given);
    return use(heap, block, room, length_for(heap, bytes));
  }
  if (moved == NULL) return NULL;
  memcpy(moved, given, held < bytes ? held : bytes);
  mr_heap_give(heap, given);
  return moved;
}

uint32_t mr_heap_needed(const mr_heap *heap) { return (uint32_t)(heap->reached - heap->start) + unit_of(heap); }
