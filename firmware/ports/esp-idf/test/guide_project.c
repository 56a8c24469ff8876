/* Runs the program of docs/guide/firmware.md. The lines "create", "join" and "press" are its buttons, and others go to the member's console. */
#include "snippet.c"

#include <stdio.h>
#include <stdlib.h>

#include "driver/uart.h"
#include "nvs_flash.h"

static void run_line(const char *line) {
  char address[32], response[METALRAFT_RESPONSE_BYTES] = "pressed";
  const bool is_first = strcmp(line, "create") == 0;
  snprintf(address, sizeof address, "%s:7400", getenv("FAKE_IP"));
  if (is_first || strcmp(line, "join") == 0) on_setup_button(is_first, address);
  else if (strcmp(line, "press") == 0) on_button();
  else metalraft_replica_console(line, response);
  puts(response);
}

void app_main(void) {
  char line[METALRAFT_LINE_BYTES], byte;
  if (nvs_flash_init() != ESP_OK) nvs_flash_erase();
  start_thermostat(getenv("KEY"));
  for (size_t length = 0;;) {
    if (uart_read_bytes(0, &byte, 1, 1000) != 1 || byte == '\n') continue;
    line[length++] = byte == '\r' ? '\0' : byte;
    if (byte != '\r') continue;
    run_line(line);
    length = 0;
  }
}
