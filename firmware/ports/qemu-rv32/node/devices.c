#include "devices.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* Where QEMU's hw/riscv/virt.c has the devices. */
#define DATE UINT32_C(0x00101000)
#define TIMER UINT32_C(0x02000000)
#define INTERRUPTS UINT32_C(0x0c000000)
#define CONSOLE UINT32_C(0x10000000)

/* The timer's (SiFive CLINT): when it fires, and the time, both 64 bits. */
#define TIMER_AT (TIMER + 0x4000)
#define TIMER_NOW (TIMER + 0xbff8)
#define TICKS_PER_MS UINT64_C(10000)

/* The interrupt controller's (RISC-V PLIC), for the first hart in machine mode. */
#define INTERRUPT_PRIORITY INTERRUPTS
#define INTERRUPT_ENABLE (INTERRUPTS + 0x2000)
#define INTERRUPT_THRESHOLD (INTERRUPTS + 0x200000)
#define INTERRUPT_CLAIM (INTERRUPTS + 0x200004)

/* The console's (16550), each a byte. Its queues are off: it then takes and gives a byte at a time. */
enum { DATA = 0, INTERRUPT_ON = 1, QUEUES = 2, FORMAT = 3, STATE = 5 };
enum { ON_DATA = 0x01, EIGHT_BITS = 0x03, HAS_DATA = 0x01, HAS_ROOM = 0x20 };

/* mie: the timer's and the devices' interrupts. */
#define WAKING ((1u << 7) | (1u << 11))

/* Bytes that wait for the console: a line of the longest kind. A power of two. */
#define CONSOLE_BYTES 512u
/* How long a line waits for the one before it, in ms: more than a serial line of 115,200 baud takes for it. */
#define LINE_TIMEOUT 50u
/* How often they are tried again, and how long at the end, in ms. */
#define CONSOLE_PAUSE 2u
#define CONSOLE_TIMEOUT 1000u

/* In start.S: sets all memory up anew. */
__attribute__((noreturn)) void _start(void);

static char waiting[CONSOLE_BYTES];
/* Bytes that were ever put there, and taken out. */
static uint32_t put_in, taken_out;

static volatile uint8_t *console_register(uint32_t number) {
  return (volatile uint8_t *)(uintptr_t)(CONSOLE + number);
}

static void let_wake(uint32_t source) {
  *devices_register(INTERRUPT_PRIORITY + 4 * source) = 1;
  *devices_register(INTERRUPT_ENABLE) |= UINT32_C(1) << source;
}

static void set_timer(uint64_t at) {
  /* Never below both the old and the new time on the way. */
  *devices_register(TIMER_AT + 4) = UINT32_MAX;
  *devices_register(TIMER_AT) = (uint32_t)at;
  *devices_register(TIMER_AT + 4) = (uint32_t)(at >> 32);
}

void devices_open(void) {
  *console_register(FORMAT) = EIGHT_BITS;
  *console_register(QUEUES) = 0;
  *console_register(INTERRUPT_ON) = ON_DATA;
  *devices_register(INTERRUPT_THRESHOLD) = 0;
  let_wake(DEVICES_NETWORK);
  let_wake(DEVICES_CONSOLE);
  set_timer(UINT64_MAX);
  __asm__ volatile(".option push\n.option arch, +zicsr\ncsrw mie, %0\n.option pop" ::"r"(WAKING));
}

static uint64_t ticks(void) {
  uint32_t high, low;
  do {
    high = *devices_register(TIMER_NOW + 4);
    low = *devices_register(TIMER_NOW);
  } while (high != *devices_register(TIMER_NOW + 4));
  return (uint64_t)high << 32 | low;
}

uint64_t devices_now(void) {
  return ticks() / TICKS_PER_MS;
}

uint64_t devices_date(void) {
  /* Reading the low half keeps the high one for the next read. */
  const uint32_t low = *devices_register(DATE);
  return (uint64_t)*devices_register(DATE + 4) << 32 | low;
}

/* Gives the console what it takes at once. Returns whether that was all. */
static int let_out(void) {
  while (taken_out != put_in) {
    if ((*console_register(STATE) & HAS_ROOM) == 0) return 0;
    *console_register(DATA) = (uint8_t)waiting[taken_out++ % CONSOLE_BYTES];
  }
  return 1;
}

void devices_wait(uint32_t ms) {
  if (!let_out() && ms > CONSOLE_PAUSE) ms = CONSOLE_PAUSE;
  set_timer(ticks() + ms * TICKS_PER_MS);
  __asm__ volatile("wfi" ::: "memory");
  set_timer(UINT64_MAX);
  /* The interrupt that woke the hart is completed, and may wake it again. */
  for (uint32_t source; (source = *devices_register(INTERRUPT_CLAIM)) != 0;) {
    *devices_register(INTERRUPT_CLAIM) = source;
  }
}

/* The emulator's own reset would leave start.S's memory protection on, and that locks out the code which runs first then. */
void devices_restart(void) {
  _start();
}

int console_read(void) {
  return (*console_register(STATE) & HAS_DATA) == 0 ? -1 : *console_register(DATA);
}

static void put(const char *text) {
  while (*text != '\0') waiting[put_in++ % CONSOLE_BYTES] = *text++;
}

/* Whether there is room for so many bytes, or comes to be. */
static int has_room(size_t length) {
  const uint64_t until = devices_now() + LINE_TIMEOUT;
  for (;;) {
    (void)let_out();
    if (length <= CONSOLE_BYTES - (put_in - taken_out)) return 1;
    if (length > CONSOLE_BYTES || devices_now() >= until) return 0;
  }
}

void console_write(const char *start, const char *text) {
  if (!has_room(strlen(start) + strlen(text) + 1)) return;
  put(start);
  put(text);
  put("\n");
  (void)let_out();
}

void console_finish(void) {
  const uint64_t until = devices_now() + CONSOLE_TIMEOUT;
  while (!let_out() && devices_now() < until) continue;
}

/* The output of printf and its like: only errors in the settings, before the node runs. */
static int put_byte(char byte, FILE *file) {
  const char text[2] = {byte, '\0'};
  (void)file;
  if (put_in - taken_out == CONSOLE_BYTES) console_finish();
  if (put_in - taken_out < CONSOLE_BYTES) put(text);
  return (unsigned char)byte;
}

static FILE console = FDEV_SETUP_STREAM(put_byte, NULL, NULL, _FDEV_SETUP_WRITE);
FILE *const stdout = &console;
FILE *const stderr = &console;
