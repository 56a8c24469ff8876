/* The board's settings: texts in NVS. A setting that is not there has the preset from menuconfig. */
#ifndef ESP_STORED_SETTINGS_H
#define ESP_STORED_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

/* The longest value, with the closing 0: five members with the longest addresses. */
#define SETTING_BYTES 400u

typedef enum setting {
  SETTING_ID,
  SETTING_CLUSTER,
  SETTING_MEMBERS,
  SETTING_PORT,
  SETTING_WIFI,
  SETTING_PASSWORD,
  SETTING_KEY,
  SETTING_POWER,
  SETTING_COUNT
} setting;

/* Opens NVS, which the Wi-Fi driver needs too. Returns NULL, or the problem. */
const char *settings_open(void);

const char *settings_name(setting which);
bool settings_is_secret(setting which);

/* Returns `value`. */
const char *settings_get(setting which, char value[SETTING_BYTES]);
uint64_t settings_number(setting which);

/* The transmit power in quarters of a dBm; 0 if none is set. */
int settings_power(void);

/* Checks a value and stores it. Returns NULL, or the problem. */
const char *settings_set(setting which, const char *value);

/* The line that has bound a pin, as it was typed; empty if there is none. It is stored under a key such as "gpio4". */
const char *settings_get_pin(int pin, char line[SETTING_BYTES]);
const char *settings_set_pin(int pin, const char *line);

#endif
