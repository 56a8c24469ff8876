#include "stored_settings.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metalraft.h"
#include "nvs.h"
#include "nvs_flash.h"
#include "sdkconfig.h"

#define TEXT_OF(value) #value
#define TEXT(value) TEXT_OF(value)

static const char nvs_namespace[] = "metalraft";

static const struct {
  const char *name;
  const char *preset;
  /* The range of a number, or of a text's length. */
  bool is_number;
  uint64_t min, max;
  const char *hint;
} settings[SETTING_COUNT] = {
    [SETTING_ID] = {"id", TEXT(CONFIG_METALRAFT_NODE_ID), true, 0, UINT32_MAX, "an id is a number from 1 to 4294967295"},
    [SETTING_CLUSTER] = {"cluster", TEXT(CONFIG_METALRAFT_CLUSTER_ID), true, 1, UINT64_MAX, "a cluster is a number above 0"},
    [SETTING_MEMBERS] = {"members", CONFIG_METALRAFT_MEMBERS, false, 0, SETTING_BYTES - 1, "the list is too long"},
    [SETTING_PORT] = {"port", TEXT(CONFIG_METALRAFT_PORT), true, 1, UINT16_MAX, "a port is a number from 1 to 65535"},
    [SETTING_WIFI] = {"wifi", CONFIG_METALRAFT_WIFI_SSID, false, 0, 32, "a network's name has at most 32 bytes"},
    [SETTING_PASSWORD] = {"password", CONFIG_METALRAFT_WIFI_PASSWORD, false, 0, 64, "a password has at most 64 bytes"},
    [SETTING_KEY] = {"key", CONFIG_METALRAFT_DATAGRAM_KEY, false, 0, 129, "there are at most two keys of 64 digits"},
    [SETTING_POWER] = {"power", CONFIG_METALRAFT_WIFI_POWER, false, 0, 5, "the transmit power is from 2 to 20 dBm, such as 8.5"},
};

const char *settings_open(void) {
  esp_err_t error = nvs_flash_init();
  /* NVS is unusable until it is erased. The log is in another partition, and refuses another id than its own. */
  if (error == ESP_ERR_NVS_NO_FREE_PAGES || error == ESP_ERR_NVS_NEW_VERSION_FOUND) {
    error = nvs_flash_erase();
    if (error == ESP_OK) error = nvs_flash_init();
  }
  return error == ESP_OK ? NULL : "the partition nvs cannot be used: erase it";
}

const char *settings_name(setting which) { return settings[which].name; }

bool settings_is_secret(setting which) { return which == SETTING_PASSWORD || which == SETTING_KEY; }

static const char *load(const char *key, const char *preset, char value[SETTING_BYTES]) {
  nvs_handle_t handle;
  size_t length = SETTING_BYTES;
  esp_err_t error = nvs_open(nvs_namespace, NVS_READONLY, &handle);
  if (error == ESP_OK) {
    error = nvs_get_str(handle, key, value, &length);
    nvs_close(handle);
  }
  if (error != ESP_OK) snprintf(value, SETTING_BYTES, "%s", preset);
  return value;
}

const char *settings_get(setting which, char value[SETTING_BYTES]) { return load(settings[which].name, settings[which].preset, value); }

static bool parse_number(const char *text, uint64_t *number) {
  char *end;
  errno = 0;
  *number = strtoull(text, &end, strncmp(text, "0x", 2) == 0 ? 16 : 10);
  return errno == 0 && text[0] >= '0' && text[0] <= '9' && end[strspn(end, " ")] == '\0';
}

uint64_t settings_number(setting which) {
  char value[SETTING_BYTES];
  uint64_t number;
  return parse_number(settings_get(which, value), &number) ? number : 0;
}

/* Returns quarters of a dBm; 0 if the text is no power that the driver takes. */
static int parse_power(const char *text) {
  char *end;
  const double dbm = strtod(text, &end);
  return end[strspn(end, " ")] == '\0' && dbm >= 2 && dbm <= 20 ? (int)(4 * dbm) : 0;
}

int settings_power(void) {
  char value[SETTING_BYTES];
  return parse_power(settings_get(SETTING_POWER, value));
}

static const char *check(setting which, const char *value) {
  uint64_t size = strlen(value);
  if (size >= SETTING_BYTES || (settings[which].is_number && !parse_number(value, &size))) return settings[which].hint;
  if (size < settings[which].min || size > settings[which].max) return settings[which].hint;
  if (which == SETTING_POWER && size > 0 && parse_power(value) == 0) return settings[which].hint;
  if (which == SETTING_MEMBERS) return metalraft_check_members(value);
  return which == SETTING_KEY ? metalraft_check_key(value) : NULL;
}

static const char *store(const char *key, const char *value) {
  nvs_handle_t handle;
  esp_err_t error = nvs_open(nvs_namespace, NVS_READWRITE, &handle);
  if (error != ESP_OK) return esp_err_to_name(error);
  error = nvs_set_str(handle, key, value);
  if (error == ESP_OK) error = nvs_commit(handle);
  nvs_close(handle);
  return error == ESP_OK ? NULL : esp_err_to_name(error);
}

const char *settings_set(setting which, const char *value) {
  const char *problem = check(which, value);
  return problem == NULL ? store(settings[which].name, value) : problem;
}

static const char *key_of_pin(int pin, char key[NVS_KEY_NAME_MAX_SIZE]) {
  snprintf(key, NVS_KEY_NAME_MAX_SIZE, "gpio%d", pin);
  return key;
}

const char *settings_get_pin(int pin, char line[SETTING_BYTES]) {
  char key[NVS_KEY_NAME_MAX_SIZE];
  return load(key_of_pin(pin, key), "", line);
}

const char *settings_set_pin(int pin, const char *line) {
  char key[NVS_KEY_NAME_MAX_SIZE];
  return strlen(line) < SETTING_BYTES ? store(key_of_pin(pin, key), line) : "the line is too long";
}
