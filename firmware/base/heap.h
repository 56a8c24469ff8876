/*
 * A first-fit heap for many small blocks in little memory. Up to 128 KiB, a block has 2 bytes of overhead and is
 * rounded up to 4; in a larger heap, both are doubled. The place of a new block depends only on the blocks in use, so
 * allocations that have succeeded once succeed again after they were all given back.
 */
#ifndef MR_HEAP_H
#define MR_HEAP_H

#include <stdint.h>

/* Its fields are its own. */
typedef struct mr_heap {
  uint8_t *start;
  uint8_t *end;
  /* No block before this one is free. */
  uint8_t *free;
  uint8_t *reached;
  uint32_t head_bytes;
} mr_heap;

/* Begins on memory that is aligned to 8. */
void mr_heap_begin(mr_heap *heap, void *memory, uint32_t bytes);

/* Takes a block, aligned to 4, and to 8 from 128 bytes on. NULL if there is no room. */
void *mr_heap_take(mr_heap *heap, uint32_t bytes);

/*
 * Makes a block larger or smaller; with NULL, takes one. It grows in place if the memory after it is free. NULL if
 * there is no room: the block stays.
 */
void *mr_heap_resize(mr_heap *heap, void *block, uint32_t bytes);

/* Gives a block back. NULL is none. */
void mr_heap_give(mr_heap *heap, void *block);

/* The least memory with which all would have gone the same way. */
uint32_t mr_heap_needed(const mr_heap *heap);

#endif
