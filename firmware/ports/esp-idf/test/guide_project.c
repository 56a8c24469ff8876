/* Runs the program of docs/guide/firmware.md as member 1. Each line on the console presses its button. */
#include "snippet.c"

#include <stdio.h>

#include "driver/uart.h"

void app_main(void) {
  start_thermostat(1);
  for (char byte;;) {
    if (uart_read_bytes(0, &byte, 1, 1000) != 1 || byte != '\r') continue;
    on_button();
    puts("pressed");
  }
}
