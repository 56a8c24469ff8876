/*
 * The example's Wi-Fi during a virtual day of routers that restart, forget the board, and give it no address. The fake
 * driver never recovers by itself from a silent loss. Nothing here defines esp_restart or a GPIO function, so the
 * program only links while wifi.c leaves the chip and its pins alone.
 *
 *   wifi_day SEED
 */
#include <stdlib.h>

#include "random.h"
#include "wifi.c"

/* In s. */
#define DAY 86400u
#define ATTEMPT_TIME 3u
#define ELECTION_TIME 2u
/* What a restart of the driver takes until there is a leader, and one round of the loop. */
#define SLACK (ATTEMPT_TIME + ELECTION_TIME + 2u)

esp_event_base_t const WIFI_EVENT = "WIFI_EVENT";
esp_event_base_t const IP_EVENT = "IP_EVENT";

static uint64_t random_state;
static uint32_t clock_time, attempt_ends_at, online_at, restarts;
/* In the state STUCK, the driver sends no event and refuses to connect, until it is stopped. */
static enum { STOPPED, STARTING, IDLE, CONNECTING, STUCK, ONLINE } driver = STOPPED;
static enum { HEALTHY, OFF, GIVES_NO_ADDRESS } router = HEALTHY;
static bool has_majority = true, is_only_voter, next_start_fails;
static int32_t wanted_ip_event;

static uint32_t below(uint32_t bound) { return mr_random(&random_state) % bound; }

static void expect(bool holds, const char *flaw) {
  if (holds) return;
  fprintf(stderr, "at %lu s: %s\n", (unsigned long)clock_time, flaw);
  exit(1);
}

static void send_ip_event(int32_t id) {
  ip_event_got_ip_t got = {.ip_info = {.ip = {0x0100007f}}};
  if (wanted_ip_event == ESP_EVENT_ANY_ID || wanted_ip_event == id) on_event(NULL, IP_EVENT, id, &got);
}

static void disconnect(uint8_t reason) {
  if (driver != STOPPED) driver = IDLE;
  on_event(NULL, WIFI_EVENT, WIFI_EVENT_STA_DISCONNECTED, &(wifi_event_sta_disconnected_t){.reason = reason});
}

esp_err_t esp_wifi_start(void) {
  const bool fails = next_start_fails;
  next_start_fails = false;
  if (!fails && driver == STOPPED) driver = STARTING;
  return fails ? ESP_FAIL : ESP_OK;
}

esp_err_t esp_wifi_stop(void) {
  restarts++;
  driver = STOPPED;
  disconnect(WIFI_REASON_ASSOC_LEAVE);
  return ESP_OK;
}

esp_err_t esp_wifi_connect(void) {
  if (driver != IDLE) return ESP_FAIL;
  driver = CONNECTING;
  attempt_ends_at = clock_time + ATTEMPT_TIME;
  return ESP_OK;
}

esp_err_t esp_event_handler_register(esp_event_base_t base, int32_t id, esp_event_handler_t handler, void *context) {
  if (base == IP_EVENT) wanted_ip_event = id;
  return ESP_OK;
}

int64_t esp_timer_get_time(void) { return clock_time * INT64_C(1000000); }

/* The rest does nothing here. */
esp_err_t esp_netif_init(void) { return ESP_OK; }
esp_err_t esp_event_loop_create_default(void) { return ESP_OK; }
esp_netif_t *esp_netif_create_default_wifi_sta(void) { return (esp_netif_t *)&driver; }
esp_err_t esp_wifi_init(const wifi_init_config_t *config) { return ESP_OK; }
esp_err_t esp_wifi_set_mode(wifi_mode_t mode) { return ESP_OK; }
esp_err_t esp_wifi_set_config(wifi_interface_t interface, wifi_config_t *config) { return ESP_OK; }
esp_err_t esp_wifi_set_ps(wifi_ps_type_t type) { return ESP_OK; }
esp_err_t esp_wifi_set_max_tx_power(int8_t quarters) { return ESP_OK; }
void esp_sntp_setservername(uint8_t index, const char *server) {}
void esp_sntp_init(void) {}
const char *esp_err_to_name(esp_err_t code) { return "ESP_FAIL"; }
void fake_log(char level, const char *source, const char *format, ...) {}
const char *settings_get(setting which, char value[SETTING_BYTES]) { return strcpy(value, "home"); }
int settings_power(void) { return 0; }

static void end_attempt(void) {
  if (router == HEALTHY) {
    driver = ONLINE;
    online_at = clock_time;
    send_ip_event(IP_EVENT_STA_GOT_IP);
  } else if (router == GIVES_NO_ADDRESS || below(20) == 0) {
    driver = STUCK;
  } else {
    disconnect(WIFI_REASON_NO_AP_FOUND);
  }
}

static bool is_served(void) { return driver == ONLINE && has_majority && clock_time >= online_at + ELECTION_TIME; }

static void pass(uint32_t seconds) {
  for (; seconds > 0; seconds--, clock_time++) {
    if (driver == CONNECTING && clock_time >= attempt_ends_at) end_attempt();
    if (driver == STARTING) {
      driver = IDLE;
      on_event(NULL, WIFI_EVENT, WIFI_EVENT_STA_START, NULL);
    }
    wifi_monitor(!is_only_voter && !is_served());
  }
}

static void expect_recovery(uint32_t seconds) {
  for (const uint32_t end = clock_time + seconds + SLACK; !is_served(); pass(1)) {
    expect(clock_time <= end, "the board is not back in its network in time");
  }
}

/* The router or the other boards fail for a while. A longer outage may cost a longer wait, up to ten minutes. */
static void run_outage(uint32_t kind) {
  const uint32_t duration = 1 + below(below(4) == 0 ? 7200 : 300), before = restarts;
  router = kind == 0 ? OFF : kind == 1 ? GIVES_NO_ADDRESS : HEALTHY;
  has_majority = router != HEALTHY;
  if (router != HEALTHY) disconnect(WIFI_REASON_AUTH_EXPIRE);
  pass(duration);
  expect(restarts - before <= (duration < 60 ? 0 : 4 + duration / 600), "the driver is restarted too often");
  router = HEALTHY;
  has_majority = true;
  expect_recovery(duration + 60 < 600 ? duration + 60 : 600);
}

static void run_fault(uint32_t kind) {
  if (kind < 3) {
    run_outage(kind);
    return;
  }
  /* The access point forgets the board. An only voter keeps leading, and notices nothing until its lease ends. */
  driver = STUCK;
  is_only_voter = kind == 4;
  next_start_fails = kind == 5;
  if (is_only_voter) {
    pass(600);
    send_ip_event(IP_EVENT_STA_LOST_IP);
  }
  expect_recovery(kind == 5 ? 60 + 120 : 60);
  is_only_voter = false;
}

int main(int count, char **arguments) {
  random_state = (strtoull(arguments[count - 1], NULL, 10) + 1) * UINT64_C(0x9e3779b97f4a7c15);
  expect(wifi_start() == NULL, "Wi-Fi does not start");
  expect_recovery(0);
  if (CONFIG_METALRAFT_WIFI_RESTART_AFTER == 0) {
    driver = STUCK;
    pass(DAY);
    expect(restarts == 0, "the driver is restarted although that is turned off");
  }
  while (clock_time < DAY) {
    const uint32_t before = restarts;
    pass(1 + below(1800));
    expect(restarts == before, "the driver is restarted while all is well");
    run_fault(below(6));
  }
  return 0;
}
