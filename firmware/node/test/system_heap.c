/*
 * Replaces base/heap.c. All boards share one engine, whose search of a pool would take most of a run. So no board runs
 * out of RAM.
 */
#include "heap.h"

#include <stdlib.h>

long heap_blocks;

void mr_heap_begin(mr_heap *heap, void *memory, uint32_t bytes) {
  (void)memory, (void)bytes;
  *heap = (mr_heap){.end = (uint8_t *)UINTPTR_MAX};
}

void *mr_heap_resize(mr_heap *heap, void *block, uint32_t bytes) {
  (void)heap;
  heap_blocks += block == NULL;
  return realloc(block, bytes);
}

void *mr_heap_take(mr_heap *heap, uint32_t bytes) { return mr_heap_resize(heap, NULL, bytes); }

void mr_heap_give(mr_heap *heap, void *block) {
  (void)heap;
  heap_blocks -= block != NULL;
  free(block);
}

uint32_t mr_heap_needed(const mr_heap *heap) {
  (void)heap;
  return 0;
}
