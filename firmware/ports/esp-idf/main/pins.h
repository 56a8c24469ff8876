/*
 * Pins that are bound to calls of a typed machine. The bindings are settings of this board, and survive a restart.
 *
 *   output [low] PIN QUERY     the pin is high (or low) while the query returns true
 *   input [high] PIN COMMAND   a button from the pin to ground (or to 3.3 V) sends the command
 *                              or, if the call lacks only a bool, the command gets the pin's level
 *   pins, pins remove PIN      lists the bindings, or removes one
 */
#ifndef ESP_PINS_H
#define ESP_PINS_H

#include <stdbool.h>

/* Switches the stored outputs off, and starts to serve the pins. Call it after settings_open. Returns NULL, or the problem. */
const char *pins_start(void);

/* Carries out one of the lines above, and prints one line in response. Returns false for any other line. */
bool pins_command(char *line);

#endif
