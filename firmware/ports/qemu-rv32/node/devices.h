/*
 * Devices of QEMU's `virt` machine that every node needs: clock, sleep, randomness, console. One hart in machine mode; nothing
 * runs in interrupts, they only end a sleep.
 */
#ifndef METALRAFT_DEVICES_H
#define METALRAFT_DEVICES_H

#include <stdint.h>

/* Sources of interrupts that end a sleep. */
enum { DEVICES_NETWORK = 1, DEVICES_CONSOLE = 10 };

/* A device's register. */
static inline volatile uint32_t *devices_register(uint32_t address) {
  return (volatile uint32_t *)(uintptr_t)address;
}

/* Orders all earlier writes to memory before the next one. */
static inline void devices_fence(void) {
  __asm__ volatile("fence" ::: "memory");
}

/* Lets the console and the network end a sleep. */
void devices_open(void);

/* ms since the machine was switched on. */
uint64_t devices_now(void);

/* Nanoseconds since 1970: another number at each start. */
uint64_t devices_date(void);

/* Sleeps for so many ms, or until the console or the network has something; it may wake early. */
void devices_wait(uint32_t ms);

/* Starts the program again, with all memory as after a loss of power. Drivers reset their devices when they are opened. */
__attribute__((noreturn)) void devices_restart(void);

/* The next byte typed on the console; -1 if none waits. */
int console_read(void);

/*
 * Writes a line made of two parts. It goes out while the machine sleeps; one for which there is no room is dropped,
 * because a node must not wait for the reader of its console.
 */
void console_write(const char *start, const char *text);

/* Waits until all lines are out, within bounds: before the machine stops. */
void console_finish(void);

#endif
