/*
 * A heap for many small blocks in little memory: a block has 2 bytes of overhead, and is rounded up to 4. Made
 * for a runtime that allocates at the start and keeps nearly all of it.
 */
#ifndef MR_HEAP_H
#define MR_HEAP_H

#include <stdint.h>

/* The most memory that one can have: lengths are kept in 15 bits, in units of 4 bytes. */
#define MR_HEAP_MAX 131068u

/* Its fields are its own. */
typedef struct mr_heap {
  uint8_t *start;
  uint8_t *end;
  /* No block before this one is free. */
  uint8_t *free;
  uint8_t *reached;
} mr_heap;

/* Begins on memory that is aligned to 8; of more than MR_HEAP_MAX bytes the rest is left. */
void mr_heap_begin(mr_heap *heap, void *memory, uint32_t bytes);

/* Takes a block, aligned to 4, and to 8 from 128 bytes on. NULL if there is no room. */
void *mr_heap_take(mr_heap *heap, uint32_t bytes);

/*
 * Makes a block larger or smaller, maybe at another address; with NULL, takes one. NULL if there is no room: the block
 * stays.
 */
void *mr_heap_resize(mr_heap *heap, void *block, uint32_t bytes);

/* Gives a block back. NULL is none. */
void mr_heap_give(mr_heap *heap, void *block);

/* The least memory with which all would have gone the same way. */
uint32_t mr_heap_needed(const mr_heap *heap);

#endif
