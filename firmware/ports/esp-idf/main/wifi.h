/* Wi-Fi as a station. A function that returns a text returns NULL, or the problem. */
#ifndef ESP_WIFI_STATION_H
#define ESP_WIFI_STATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Starts the driver, and does not wait for the network. The board tries to join it for as long as it runs. */
const char *wifi_start(void);

/*
 * Restarts the driver when the board stays without an address or a leader, because the driver does not report every
 * loss of the network. It never restarts the chip, which would leave the outputs undriven.
 *
 * Call it often, from one task. It may block, so not from a timer: the timers' task switches the outputs off.
 */
void wifi_monitor(bool lacks_leader);

/* Writes the board's address as "IP:PORT". */
const char *wifi_address(char *text, size_t capacity, uint16_t port);

#endif
