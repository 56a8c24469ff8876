#include "wifi.h"

#include <stdio.h>
#include <string.h>

#include "esp_event.h"
#include "esp_log.h"
#include "esp_netif.h"
#include "esp_sntp.h"
#include "esp_timer.h"
#include "esp_wifi.h"
#include "sdkconfig.h"
#include "stored_settings.h"

#define LARGER(a, b) ((a) > (b) ? (a) : (b))
/* The wait before a restart of the driver, in s. It outlasts a few elections, and doubles while nothing helps. */
#define FIRST_WAIT LARGER(CONFIG_METALRAFT_WIFI_RESTART_AFTER, 5 * CONFIG_METALRAFT_ELECTION_TIMEOUT / 1000)
#define MAX_WAIT (10 * FIRST_WAIT)

static const char tag[] = "metalraft";
/* 0 while the board is not connected: a search would find nobody then. */
static volatile uint32_t own_ip;
/* In quarters of a dBm; 0 for the driver's default. */
static int8_t power;
static bool has_network_name;

static const char *hint_for(int reason) {
  if (reason == WIFI_REASON_NO_AP_FOUND) return "it is not found: check its name, and that it uses 2.4 GHz";
  if (reason == WIFI_REASON_AUTH_EXPIRE) return "many ESP32-C3 boards need less transmit power: type setup power 8.5, and restart";
  const int is_rejected = reason == WIFI_REASON_AUTH_FAIL || reason == WIFI_REASON_HANDSHAKE_TIMEOUT ||
                          reason == WIFI_REASON_4WAY_HANDSHAKE_TIMEOUT;
  return is_rejected ? "check the password" : "see wifi_err_reason_t";
}

/* The member reads the date from the system's clock. Before there is an address, SNTP would only lengthen its pauses between attempts. */
static void start_sntp(void) {
  static bool is_started;
  if (is_started || CONFIG_METALRAFT_SNTP_SERVER[0] == '\0') return;
  is_started = true;
  esp_sntp_setservername(0, CONFIG_METALRAFT_SNTP_SERVER);
  esp_sntp_init();
}

/* Runs in the task of the event loop. A failed attempt takes the driver some seconds, which is pause enough. */
static void on_event(void *context, esp_event_base_t base, int32_t id, void *data) {
  static int last_reason = -1;
  (void)context;
  if (base == WIFI_EVENT && id == WIFI_EVENT_STA_START) {
    /* The driver takes this only once it has started. */
    if (power != 0 && esp_wifi_set_max_tx_power(power) != ESP_OK) ESP_LOGW(tag, "the driver refuses the transmit power");
    esp_wifi_connect();
  } else if (base == WIFI_EVENT && id == WIFI_EVENT_STA_DISCONNECTED) {
    const int reason = ((const wifi_event_sta_disconnected_t *)data)->reason;
    if (reason != last_reason) ESP_LOGW(tag, "no connection to the network (reason %d: %s); trying again", reason, hint_for(reason));
    last_reason = reason;
    own_ip = 0;
    esp_wifi_connect();
  } else if (base == IP_EVENT && id == IP_EVENT_STA_GOT_IP) {
    const ip_event_got_ip_t *got = data;
    ESP_LOGI(tag, "this board's address is " IPSTR, IP2STR(&got->ip_info.ip));
    start_sntp();
    own_ip = got->ip_info.ip.addr;
    last_reason = -1;
  } else if (base == IP_EVENT && id == IP_EVENT_STA_LOST_IP) {
    own_ip = 0;
  }
}

/* The driver's fields need no closing 0. Returns whether the setting fits. */
static bool copy_setting(setting which, uint8_t *field, size_t capacity) {
  char value[SETTING_BYTES];
  const size_t length = strlen(settings_get(which, value));
  if (length <= capacity) memcpy(field, value, length);
  return length <= capacity;
}

static esp_err_t start_driver(wifi_config_t *config) {
  const wifi_init_config_t defaults = WIFI_INIT_CONFIG_DEFAULT();
  if (esp_netif_create_default_wifi_sta() == NULL) return ESP_FAIL;
  esp_err_t error = esp_wifi_init(&defaults);
  if (error == ESP_OK) error = esp_event_handler_register(WIFI_EVENT, ESP_EVENT_ANY_ID, on_event, NULL);
  if (error == ESP_OK) error = esp_event_handler_register(IP_EVENT, ESP_EVENT_ANY_ID, on_event, NULL);
  if (error == ESP_OK) error = esp_wifi_set_mode(WIFI_MODE_STA);
  if (error == ESP_OK) error = esp_wifi_set_config(WIFI_IF_STA, config);
  /* In power save the radio sleeps between beacons, and a message waits for 100 ms and more. */
  if (error == ESP_OK) error = esp_wifi_set_ps(WIFI_PS_NONE);
  return error == ESP_OK ? esp_wifi_start() : error;
}

const char *wifi_start(void) {
  static char problem[80];
  wifi_config_t config;
  memset(&config, 0, sizeof config);
  /* Sockets need this, with or without Wi-Fi. */
  if (esp_netif_init() != ESP_OK || esp_event_loop_create_default() != ESP_OK) return "there is no memory for the network";
  if (!copy_setting(SETTING_WIFI, config.sta.ssid, sizeof config.sta.ssid) ||
      !copy_setting(SETTING_PASSWORD, config.sta.password, sizeof config.sta.password)) {
    return "the network's name or password is too long";
  }
  if (config.sta.ssid[0] == '\0') {
    ESP_LOGW(tag, "no Wi-Fi network is configured: type setup wifi NAME");
    return NULL;
  }
  has_network_name = true;
  /* By default, the driver takes the first access point that it finds, however weak. */
  config.sta.scan_method = WIFI_ALL_CHANNEL_SCAN;
  config.sta.sort_method = WIFI_CONNECT_AP_BY_SIGNAL;
  power = (int8_t)settings_power();
  const esp_err_t error = start_driver(&config);
  if (error == ESP_OK) return NULL;
  snprintf(problem, sizeof problem, "Wi-Fi does not start: %s", esp_err_to_name(error));
  return problem;
}

void wifi_monitor(bool lacks_leader) {
  /* In s. The wait begins when the board was last in order, or last restarted the driver. */
  static uint32_t waits_since, wait = FIRST_WAIT;
  if (CONFIG_METALRAFT_WIFI_RESTART_AFTER == 0 || !has_network_name) return;
  const uint32_t now = (uint32_t)(esp_timer_get_time() / 1000000);
  if (own_ip != 0 && !lacks_leader) {
    waits_since = now;
    wait = FIRST_WAIT;
  }
  if (now - waits_since <= wait) return;
  ESP_LOGW(tag, "no %s for %lu s: restarting Wi-Fi", own_ip == 0 ? "address" : "leader", (unsigned long)wait);
  esp_wifi_stop();
  own_ip = 0;
  const esp_err_t error = esp_wifi_start();
  if (error != ESP_OK) ESP_LOGW(tag, "Wi-Fi does not start: %s", esp_err_to_name(error));
  waits_since = now;
  wait = 2 * wait < MAX_WAIT ? 2 * wait : MAX_WAIT;
}

const char *wifi_address(char *text, size_t capacity, uint16_t port) {
  const esp_ip4_addr_t ip = {own_ip};
  snprintf(text, capacity, IPSTR ":%u", IP2STR(&ip), (unsigned)port);
  return ip.addr == 0 ? "this board is not in a network yet: wait, or type setup wifi NAME, setup password PASSWORD and restart" : NULL;
}
