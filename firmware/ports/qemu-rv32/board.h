/*
 * The emulated board: the layout of start.S and memory.ld, and the use of its memory.
 */
#ifndef METALRAFT_BOARD_H
#define METALRAFT_BOARD_H

#include <stddef.h>
#include <stdint.h>

/* Exit statuses of the emulation. */
enum {
  BOARD_OK = 0,
  /* Its arguments are wrong. */
  BOARD_USAGE = 2,
  /* The stream to the driver failed, or the driver did not hold to the protocol. */
  BOARD_STREAM = 3,
  /* The hart faulted, or an assertion did not hold. */
  BOARD_FAULT = 70,
};

/* Instructions retired since the start; with `-icount shift=0` also nanoseconds. */
uint64_t board_instructions(void);

/* The lowest address of the stack. */
uint8_t *board_stack_bottom(void);

/* The RAM that .data, .bss and the stack leave free. */
void *board_pool(void);
size_t board_pool_size(void);

/* The rest of a heap beside the pool, which takes nothing back. Only a board that imitates an ESP32 has one. */
extern struct board_heap {
  uint8_t *next;
  size_t bytes;
} board_heap;

/* Prints a text to the console. */
void board_print(const char *text);

/*
 * A line of JSON about the use of RAM, in bytes: in all, .data and .bss, what of them is the network's, the stack and the most
 * that was in use of it, the pool and the most that was in use of it.
 */
#define BOARD_DESCRIPTION 192
void board_describe(size_t pool_used, char text[BOARD_DESCRIPTION]);

/* Prints that line. */
void board_report(size_t pool_used);

#endif
