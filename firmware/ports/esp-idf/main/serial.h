/*
 * Lines from the serial console, with echo and backspace. ESP-IDF's own console is not used: it removes quotes and backslashes, and
 * cuts a line after some 30 words.
 */
#ifndef ESP_SERIAL_H
#define ESP_SERIAL_H

#include <stdbool.h>
#include <stddef.h>

/* Opens the ports on which the board prints: a UART, the chip's own USB port, or both. Returns NULL, or the problem. */
const char *serial_open(void);

/* Waits some 20 ms for a byte, and adds it to `line`, which is the same buffer at every call. Returns whether the line is whole. */
bool serial_read_line(char *line, size_t capacity);

#endif
