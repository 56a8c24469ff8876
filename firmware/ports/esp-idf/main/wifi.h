/* Wi-Fi as a station. Both functions return NULL, or the problem. */
#ifndef ESP_WIFI_STATION_H
#define ESP_WIFI_STATION_H

#include <stddef.h>
#include <stdint.h>

/* Starts the driver, and does not wait for the network. The board tries to join it for as long as it runs. */
const char *wifi_start(void);

/* Writes the board's address as "IP:PORT". */
const char *wifi_address(char *text, size_t capacity, uint16_t port);

#endif
