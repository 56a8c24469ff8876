#include "member.h"

#include <unistd.h>

#include "esp_log.h"
#include "esp_system.h"
#include "led.h"
#include "metalraft.h"
#include "sdkconfig.h"
#include "stored_settings.h"

/* Between a trap and the restart, in s: time to read the reason, and no hot loop if it traps each time. */
#ifndef RESTART_DELAY
#define RESTART_DELAY 10
#endif

static uint32_t own_id;
static volatile bool is_running;

static void on_change(void *context, uint64_t index) {
  (void)context, (void)index;
  led_blink();
}

static void on_leader(void *context, uint32_t leader) {
  (void)context;
  led_set(leader == own_id);
}

static void on_failure(void *context, const char *problem, bool is_transient) {
  (void)context;
  ESP_LOGE("metalraft", "%s", problem);
  led_set(false);
  is_running = false;
  if (!is_transient) return;
  sleep(RESTART_DELAY);
  esp_restart();
}

const char *member_start(void) {
  char members[SETTING_BYTES], key[SETTING_BYTES];
  metalraft_replica_config config = METALRAFT_REPLICA_CONFIG_DEFAULT();
  own_id = (uint32_t)settings_number(SETTING_ID);
  config.machine = metalraft_configured_machine();
  config.id = own_id;
  config.cluster = settings_number(SETTING_CLUSTER);
  config.members = settings_get(SETTING_MEMBERS, members);
  config.key = settings_get(SETTING_KEY, key);
#ifdef CONFIG_METALRAFT_UNSEALED_TOO
  config.unsealed_too = true;
#endif
  config.port = (uint16_t)settings_number(SETTING_PORT);
  config.election_timeout = CONFIG_METALRAFT_ELECTION_TIMEOUT;
  config.partition = MEMBER_PARTITION;
  config.on_change = on_change;
  config.on_leader = on_leader;
  config.on_failure = on_failure;
  const char *problem = metalraft_replica_start(&config);
  if (problem == NULL) is_running = true;
  return problem;
}

void member_stop(void) {
  is_running = false;
  metalraft_replica_stop();
}

bool member_lacks_leader(void) { return is_running && metalraft_replica_leader() == 0; }
