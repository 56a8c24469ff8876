/*
 * Included before WAMR's interpreter, whose source stays as it is (port.cmake). It saves instructions where a commit spends
 * most of them: on the addresses of loads and stores, and on frames of functions.
 */
#ifndef METALRAFT_INTERPRETER_H
#define METALRAFT_INTERPRETER_H

#include "wasm_interp.h"
#include "wasm_memory.h"
#include "wasm_runtime.h"

/*
 * Finds the address of some bytes in linear memory, or traps. WAMR asks here before its own check, which adds and
 * compares 64 bits: on a processor of 32 that takes three times as long. Its own is left with the instructions for any
 * number of bytes. The subtraction cannot wrap around: core.c refuses a module without memory, and no memory has less
 * than 8 bytes. The assembly does nothing but keep what only a trap needs out of the usual way.
 */
#undef CHECK_SHARED_HEAP_OVERFLOW
#define CHECK_SHARED_HEAP_OVERFLOW(address, bytes, ptr)                                      \
  if (__builtin_constant_p(bytes)) {                                                         \
    if (__builtin_expect((address) >> 32 != 0 ||                                             \
                             (uint32)(address) > (uint32)linear_mem_size - (uint32)(bytes),  \
                         0)) {                                                               \
      __asm__ volatile("");                                                                  \
      goto out_of_bounds;                                                                    \
    }                                                                                        \
    ptr = memory->memory_data + (uint32)(address);                                           \
  } else

/*
 * Where an operand lies in its function's frame, in words, for an interpreter whose loader notes it in bytes (interpreter.cmake). As
 * a difference of pointers it divides by 4 without a remainder, so the compiler leaves out the division, and the multiplication
 * of what follows. A byte's number has 16 bits: a frame of that size does not fit the interpreter's stack.
 */
#define OPERAND(ptr) ((uint32 *)(uintptr_t)*(const int16 *)(ptr) - (uint32 *)0)
#if METALRAFT_STACK_BYTES > 65536
#error "a function's operands have to lie within 32 KiB: METALRAFT_STACK_BYTES may be 65536"
#endif

/*
 * A call's arguments, and what it returns, where all are words (interpreter.cmake). The arguments' offsets are in the
 * code, the last one first.
 */
#define PASS_WORDS()                                                              \
  if (cur_func->param_cell_num == cur_func->param_count) {                        \
    uint32 *into = outs_area->lp;                                                 \
    for (uint8 *from = frame_ip + 2 * cur_func->param_count; from != frame_ip;) { \
      from -= 2;                                                                  \
      *into++ = frame_lp[OPERAND(from)];                                          \
    }                                                                             \
  } else
#define RETURN_WORD()                                                                                     \
  if (cur_func->ret_cell_num <= 1) {                                                                      \
    if (cur_func->ret_cell_num == 1) prev_frame->lp[prev_frame->ret_offset] = GET_OPERAND(uint32, I32, 0); \
    goto return_func;                                                                                     \
  }

/* The constants of a function, which every call copies into its frame: four words at a time. */
static void word_copy(uint32 *into, uint32 *from, unsigned words) __attribute__((noinline, optimize("unroll-loops")));

/* Its locals, which begin as 0: a few words, for which the C library's function takes longer to begin than to end. */
static inline void clear_words(void *ptr, uint32 bytes) {
  for (uint32 *word = ptr, *end = word + bytes / sizeof *word; word < end; word++) *word = 0;
}
#define memset(ptr, value, bytes) \
  (__builtin_constant_p(value) ? clear_words(ptr, bytes) : (void)(memset)(ptr, value, bytes))

#endif
