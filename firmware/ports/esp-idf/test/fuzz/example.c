/*
 * A target of ports/fuzz/: typed lines at the example's console, on a board that is alone. It runs on one thread, so it includes pins.c
 * to call its timer and its rounds. No line may stop the board, or touch a pin that the chip needs.
 */
#include <pthread.h>

#include "commands.h"
#include "esp_random.h"
#include "esp_system.h"
#include "member.h"
#include "nvs_flash.h"
#include "replica.h"
#include "support.h"
#include "wifi.h"

#define pthread_create(thread, attributes, run, argument) ((void)(thread), (void)(run), 0)
#define PINS_STACK 262144
#include "pins.c"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

/* A byte above 127 stands for one of these, unless its second bit is set too. */
static const char *const words[] = {"output ", "input ", "pins", " remove ", "low ", "high ", "4 ", "9 ", "unlocked", "swipe 7", "lock",
                                    "doorOpen", "setup ", "power ", "\noutput 4 unlocked\n", "\ninput 9 swipe 7\n"};

static mr_console console;
static int64_t ticks;
static struct {
  char key[NVS_KEY_NAME_MAX_SIZE], value[SETTING_BYTES];
} nvs[SETTING_COUNT + SOC_GPIO_PIN_COUNT];

const char *mr_replica_run(replica_call *call) {
  call->run(call, &console);
  for (unsigned beats = 0; !call->is_complete; beats++) {
    fuzz_expect(beats < 1000, "a call never ends");
    if (beats > 0) cluster_pass();
    fuzz_expect(fuzz_tick(1), "a line has stopped the board");
  }
  return call->error;
}

void mr_replica_complete(replica_call *call) { call->is_complete = true; }
mr_console *mr_replica_own_console(void) { return NULL; }
uint32_t metalraft_replica_leader(void) { return cluster_board(1)->core.state->leader; }

static unsigned entry_of(const char *key) {
  unsigned at = 0;
  while (nvs[at].key[0] != '\0' && strcmp(nvs[at].key, key) != 0) at++;
  return at;
}

esp_err_t nvs_get_str(nvs_handle_t handle, const char *key, char *value, size_t *length) {
  snprintf(value, *length, "%s", nvs[entry_of(key)].value);
  return nvs[entry_of(key)].key[0] == '\0' ? ESP_ERR_NVS_NOT_FOUND : ESP_OK;
}

esp_err_t nvs_set_str(nvs_handle_t handle, const char *key, const char *value) {
  fuzz_expect(strlen(key) < NVS_KEY_NAME_MAX_SIZE && strlen(value) < SETTING_BYTES, "a setting is too long");
  strcpy(nvs[entry_of(key)].value, value);
  strcpy(nvs[entry_of(key)].key, key);
  return ESP_OK;
}

static esp_err_t touch(int pin) {
  fuzz_expect(pin >= 0 && pin <= 10 && pin != CONFIG_METALRAFT_LED_PIN, "a pin is used that is not free");
  return ESP_OK;
}

esp_err_t gpio_config(const gpio_config_t *config) { return touch(__builtin_ctzll(config->pin_bit_mask)); }
esp_err_t gpio_set_level(gpio_num_t pin, uint32_t level) { return touch(pin); }
/* All buttons are pressed at every second line. */
int gpio_get_level(gpio_num_t pin) { return touch(pin) == ESP_OK && ticks / DEBOUNCE_TICKS % 2 == 0; }
int64_t esp_timer_get_time(void) { return ticks * TICK_MS * 1000; }

/* The rest does nothing here. */
esp_err_t esp_timer_create(const esp_timer_create_args_t *args, esp_timer_handle_t *handle) { return *handle = NULL, ESP_OK; }
esp_err_t esp_timer_start_periodic(esp_timer_handle_t timer, uint64_t period) { return ESP_OK; }
esp_err_t nvs_flash_init(void) { return ESP_OK; }
esp_err_t nvs_flash_erase(void) { return ESP_OK; }
esp_err_t nvs_open(const char *name, nvs_open_mode_t mode, nvs_handle_t *handle) { return *handle = 0, ESP_OK; }
esp_err_t nvs_commit(nvs_handle_t handle) { return ESP_OK; }
void nvs_close(nvs_handle_t handle) {}
const char *esp_err_to_name(esp_err_t code) { return "ESP_FAIL"; }
uint32_t esp_random(void) { return 1; }
void esp_restart(void) { abort(); }
void fake_log(char level, const char *tag, const char *format, ...) {}
const char *member_start(void) { return "the member runs already"; }
void member_stop(void) {}
const char *wifi_address(char *text, size_t capacity, uint16_t port) { return "this board is not in a network yet"; }
const char *metalraft_check_members(const char *members) { return NULL; }
const char *metalraft_check_key(const char *key) { return NULL; }
const char *metalraft_replica_erase(const char *partition) { return NULL; }

static void type(const char *text) {
  char *line = (char *)fuzz_copy((const uint8_t *)text, strlen(text) + 1);
  if (strcmp(line, "restart") != 0) commands_run(line);
  free(line);
  for (int i = 0; i < DEBOUNCE_TICKS; i++, ticks++) tick(NULL);
  run_round();
}

/* A restart must find the same bindings. */
static void restart(void) {
  slot before[MAX_BINDINGS];
  memcpy(before, slots, sizeof slots);
  memset(slots, 0, sizeof slots);
  fuzz_expect(pins_start() == NULL, "the pins do not start");
  for (int pin = 0; pin < SOC_GPIO_PIN_COUNT; pin++) {
    binding old = {.kind = UNBOUND};
    for (int i = 0; i < MAX_BINDINGS; i++) old = before[i].binding.kind != UNBOUND && before[i].binding.pin == pin ? before[i].binding : old;
    const binding loaded = slot_of(pin) == NULL ? (binding){.kind = UNBOUND} : slot_of(pin)->binding;
    fuzz_expect(old.kind == loaded.kind && old.is_active_low == loaded.is_active_low && strcmp(old.call, loaded.call) == 0, "a restart changes a binding");
  }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  static char text[16384];
  fuzz_input input = {data, size < 512 ? size : 512};
  if (ticks == 0) fuzz_expect(freopen("/dev/null", "w", stdout) != NULL, "the responses cannot be dropped");
  ticks = DEBOUNCE_TICKS;
  memset(nvs, 0, sizeof nvs);
  memset(slots, 0, sizeof slots);
  fuzz_open(1, fuzz_take(&input, 1), NULL, NULL);
  fuzz_isolate(1);
  mr_console_init(&console, cluster_board(1), NULL, NULL);
  char *end = text;
  while (input.length > 0) {
    const uint32_t byte = fuzz_take(&input, 1);
    if (byte >> 6 == 2) end = stpcpy(end, words[byte % COUNT(words)]);
    else *end++ = (char)byte;
  }
  *end = '\0';
  for (char *line = strtok(text, "\r\n"); line != NULL; line = strtok(NULL, "\r\n")) {
    if (strlen(line) < METALRAFT_LINE_BYTES) type(line);
  }
  restart();
  cluster_close();
  return 0;
}
