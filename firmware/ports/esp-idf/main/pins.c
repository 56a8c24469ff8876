/*
 * Three tasks share the bindings. The console edits them. A thread asks the cluster, and may wait for long. A timer never waits for the
 * member: it reads the buttons, and switches off each output that the thread has not renewed in time.
 *
 * For a sensor, write a thread like `serve`: format a call such as "measured 21.5", and send it as `send_command` does.
 */
#include "pins.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chip_pins.h"
#include "driver/gpio.h"
#include "esp_log.h"
#include "esp_timer.h"
#include "metalraft.h"
#include "sdkconfig.h"
#include "stored_settings.h"
#include "words.h"

#define MAX_BINDINGS 16
#define CALL_BYTES 64
#define ENCODED_BYTES 128
#ifndef PINS_STACK
#define PINS_STACK 3072
#endif

#define TICK_MS 10
#define DEBOUNCE_TICKS 3
#define ROUND_MS 100
/* A confirmation or a press that is older than this does not count. */
#define FRESH_MS 1000
/* How long an output stays on without a confirmation. That outlasts a change of leader. */
#define HOLD_MS (CONFIG_METALRAFT_ELECTION_TIMEOUT > 1000 ? 3 * CONFIG_METALRAFT_ELECTION_TIMEOUT : 3000)
/* Confirmed rounds in a row, with a settled time, before an output may come on. The leader first has to run the overdue timers. */
#define STEADY_ROUNDS 3

typedef enum binding_kind { UNBOUND, OUTPUT, INPUT } binding_kind;

typedef struct binding {
  binding_kind kind;
  gpio_num_t pin;
  bool is_active_low;
  char call[CALL_BYTES];
} binding;

typedef struct slot {
  binding binding;
  /* An output: when it goes off; 0 while it is off. */
  int64_t on_until;
  /* An input: its debounced state, and the ticks for which the pin has differed from that. */
  bool is_released;
  uint8_t differing_ticks;
  /* The presses that wait for the thread, and the time of the oldest. */
  unsigned presses;
  int64_t pressed_at;
} slot;

/* Nobody calls the member or prints while holding the lock, since the timer must not wait. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static slot slots[MAX_BINDINGS];

static int64_t now(void) { return esp_timer_get_time() / 1000; }

static slot copy_of(const slot *shared) {
  pthread_mutex_lock(&lock);
  const slot copy = *shared;
  pthread_mutex_unlock(&lock);
  return copy;
}

static void set_output(slot *output, int64_t on_until) {
  output->on_until = on_until;
  gpio_set_level(output->binding.pin, (on_until != 0) != output->binding.is_active_low);
}

/* A button starts as pressed, so one that is held at the start sends nothing. */
static void sample(slot *input) {
  const bool is_released = (gpio_get_level(input->binding.pin) != 0) == input->binding.is_active_low;
  input->differing_ticks = is_released == input->is_released ? 0 : input->differing_ticks + 1;
  if (input->differing_ticks < DEBOUNCE_TICKS) return;
  input->differing_ticks = 0;
  input->is_released = is_released;
  if (!is_released && input->presses++ == 0) input->pressed_at = now();
}

static void tick(void *unused) {
  (void)unused;
  pthread_mutex_lock(&lock);
  for (slot *each = slots; each < slots + MAX_BINDINGS; each++) {
    if (each->binding.kind == INPUT) sample(each);
    else if (each->on_until != 0 && each->on_until <= now()) set_output(each, 0);
  }
  pthread_mutex_unlock(&lock);
}

/* The call is looked up at each use, since a deployment may add, change or remove it. Returns NULL, or the problem. */
static const char *encode(const binding *bound, uint8_t bytes[ENCODED_BYTES], uint32_t *length) {
  metalraft_reply reply = {.result = bytes, .capacity = ENCODED_BYTES};
  const metalraft_call_kind kind = bound->kind == OUTPUT ? METALRAFT_CALL_BOOL_QUERY : METALRAFT_CALL_COMMAND;
  const bool is_encoded = metalraft_replica_encode(bound->call, kind, &reply) == METALRAFT_DONE;
  *length = reply.length;
  return is_encoded ? NULL : reply.reason;
}

static const char *check_call(const binding *bound) {
  uint8_t bytes[ENCODED_BYTES];
  uint32_t length;
  return encode(bound, bytes, &length);
}

static bool is_true(const binding *output) {
  uint8_t bytes[ENCODED_BYTES], value = 0;
  uint32_t length;
  metalraft_reply reply = {.result = &value, .capacity = sizeof value};
  if (encode(output, bytes, &length) != NULL) return false;
  return metalraft_replica_query(bytes, length, METALRAFT_LOCAL, &reply) == METALRAFT_DONE && reply.code == 0 && value != 0;
}

/* Returns NULL, or the problem. */
static const char *send_command(const binding *input) {
  uint8_t bytes[ENCODED_BYTES];
  uint32_t length;
  metalraft_reply reply = {.reason = encode(input, bytes, &length)};
  if (reply.reason != NULL) return reply.reason;
  return metalraft_replica_propose(bytes, length, &reply) == METALRAFT_DONE && reply.code == 0 ? NULL : reply.reason;
}

static void renew_output(slot *shared, int64_t asked_at, bool may_switch_on) {
  const binding asked = copy_of(shared).binding;
  if (asked.kind != OUTPUT) return;
  const bool is_on = is_true(&asked);
  pthread_mutex_lock(&lock);
  const bool is_unchanged = shared->binding.kind == OUTPUT && strcmp(shared->binding.call, asked.call) == 0;
  const bool may_be_on = (may_switch_on || shared->on_until != 0) && now() - asked_at <= FRESH_MS;
  if (is_unchanged && (!is_on || may_be_on)) set_output(shared, is_on ? asked_at + HOLD_MS : 0);
  pthread_mutex_unlock(&lock);
}

/* A leader that is cut off would keep the command in its log, and might commit it hours later. So a press needs a confirmed round too. */
static void send_presses(slot *shared, bool is_confirmed) {
  pthread_mutex_lock(&lock);
  slot taken = *shared;
  shared->presses = 0;
  pthread_mutex_unlock(&lock);
  for (; taken.presses > 0; taken.presses--) {
    const bool is_in_time = is_confirmed && now() - taken.pressed_at <= FRESH_MS;
    const char *problem = is_in_time ? send_command(&taken.binding) : "the press is dropped, because no leader responds";
    if (problem != NULL) ESP_LOGW("metalraft", "input %d: %s", (int)taken.binding.pin, problem);
  }
}

/* The first slot with that pin; with GPIO_NUM_NC, the first free one. NULL if there is none. Only the console changes bindings. */
static slot *slot_of(gpio_num_t pin) {
  for (slot *each = slots; each < slots + MAX_BINDINGS; each++) {
    if ((each->binding.kind == UNBOUND ? GPIO_NUM_NC : each->binding.pin) == pin) return each;
  }
  return NULL;
}

static bool has_bindings(void) {
  bool has_any = false;
  for (slot *each = slots; each < slots + MAX_BINDINGS; each++) has_any |= copy_of(each).binding.kind != UNBOUND;
  return has_any;
}

/* One catch-up makes the local queries of all outputs linearizable. */
static void run_round(void) {
  static unsigned steady_rounds;
  const int64_t asked_at = now();
  const bool can_ask = has_bindings() && metalraft_replica_leader() != 0;
  const bool is_time_settled = can_ask && metalraft_replica_is_time_settled();
  const bool is_confirmed = can_ask && metalraft_replica_catch_up(NULL) == METALRAFT_DONE && now() - asked_at <= FRESH_MS;
  steady_rounds = is_confirmed && is_time_settled ? steady_rounds + (steady_rounds < STEADY_ROUNDS) : 0;
  for (int i = 0; i < MAX_BINDINGS && is_confirmed; i++) renew_output(&slots[i], asked_at, steady_rounds == STEADY_ROUNDS);
  for (int i = 0; i < MAX_BINDINGS; i++) send_presses(&slots[i], is_confirmed);
}

static void *serve(void *unused) {
  for (;; usleep(ROUND_MS * 1000)) run_round();
  return unused;
}

/* Sets the pin to its inactive level before it drives it. gpio_reset_pin would pull it up, and so switch a relay for a moment. */
static void install(slot *target, binding wanted) {
  const bool has_pulls = GPIO_IS_VALID_OUTPUT_GPIO(wanted.pin);
  const gpio_config_t config = {
      .pin_bit_mask = 1ULL << wanted.pin,
      .mode = wanted.kind == OUTPUT ? GPIO_MODE_OUTPUT : GPIO_MODE_INPUT,
      .pull_up_en = has_pulls && wanted.is_active_low ? GPIO_PULLUP_ENABLE : GPIO_PULLUP_DISABLE,
      .pull_down_en = has_pulls && !wanted.is_active_low ? GPIO_PULLDOWN_ENABLE : GPIO_PULLDOWN_DISABLE,
  };
  pthread_mutex_lock(&lock);
  *target = (slot){.binding = {.kind = UNBOUND}};
  pthread_mutex_unlock(&lock);
  if (has_pulls) gpio_set_level(wanted.pin, wanted.is_active_low);
  gpio_config(&config);
  pthread_mutex_lock(&lock);
  target->binding = wanted;
  pthread_mutex_unlock(&lock);
}

/* Returns the text after a pin's number; NULL if it begins with no such number. */
static char *parse_pin(char *text, gpio_num_t *pin) {
  const size_t digits = strspn(text, "0123456789");
  if (digits == 0 || digits > 3 || (text[digits] != ' ' && text[digits] != '\0')) return NULL;
  *pin = (gpio_num_t)strtoull(text, NULL, 10);
  return text + digits + strspn(text + digits, " ");
}

/* Parses a line that begins with `output` or `input`, and finds its slot. Returns NULL, or the problem. */
static const char *parse_binding(char *line, binding *parsed, slot **target) {
  const bool is_output = after(line, "output") != NULL;
  char *rest = line + strcspn(line, " ");
  rest += strspn(rest, " ");
  char *after_low = after(rest, "low"), *after_high = after(rest, "high");
  if (after_low != NULL || after_high != NULL) rest = after_low != NULL ? after_low : after_high;
  *parsed = (binding){.kind = is_output ? OUTPUT : INPUT, .is_active_low = is_output ? after_low != NULL : after_high == NULL};
  const char *call = parse_pin(rest + strspn(rest, " "), &parsed->pin);
  if (call == NULL || call[0] == '\0') return is_output ? "type output [low] PIN QUERY" : "type input [high] PIN COMMAND";
  if (strlen(call) >= CALL_BYTES) return "a pin's call has at most 63 bytes";
  strcpy(parsed->call, call);
  *target = slot_of(parsed->pin);
  if (*target != NULL && (*target)->binding.kind != parsed->kind) return "that pin has the other direction: type pins remove PIN first";
  if (*target == NULL) *target = slot_of(GPIO_NUM_NC);
  return *target == NULL ? "a board has at most 16 bindings: type pins remove PIN" : chip_check_pin(parsed->pin, is_output);
}

static const char *add_binding(char *line) {
  binding wanted;
  slot *target;
  const char *problem = parse_binding(line, &wanted, &target);
  if (problem == NULL) problem = check_call(&wanted);
  if (problem == NULL) problem = settings_set_pin(wanted.pin, line);
  if (problem == NULL) install(target, wanted);
  return problem;
}

/* The pin becomes an input that is pulled to its inactive level. */
static const char *remove_binding(char *number) {
  char stored[SETTING_BYTES];
  gpio_num_t pin;
  const char *rest = number == NULL ? NULL : parse_pin(number, &pin);
  if (rest == NULL || rest[0] != '\0') return "type pins, or pins remove PIN";
  if (settings_get_pin(pin, stored)[0] == '\0') return "that pin is not bound";
  const char *problem = settings_set_pin(pin, "");
  slot *bound = slot_of(pin);
  if (problem == NULL && bound != NULL) install(bound, (binding){.kind = UNBOUND, .pin = pin, .is_active_low = bound->binding.is_active_low});
  return problem;
}

static void show_bindings(void) {
  const char *separator = "";
  for (int i = 0; i < MAX_BINDINGS; i++) {
    const slot each = copy_of(&slots[i]);
    const binding *bound = &each.binding;
    if (bound->kind == UNBOUND) continue;
    const char *word = bound->kind == OUTPUT ? (bound->is_active_low ? "output low" : "output") : (bound->is_active_low ? "input" : "input high");
    const char *state = bound->kind == OUTPUT ? (each.on_until != 0 ? "on" : "off") : (each.is_released ? "released" : "pressed");
    const char *problem = check_call(bound);
    printf("%s%s %d %s (%s)", separator, word, (int)bound->pin, bound->call, problem == NULL ? state : problem);
    separator = "; ";
  }
  printf("%s\n", separator[0] == '\0' ? "no pins are bound: type output PIN QUERY, or input PIN COMMAND" : "");
}

bool pins_command(char *line) {
  char *rest = after(line, "pins");
  if (rest != NULL && rest[0] == '\0') show_bindings();
  else if (rest != NULL) respond(remove_binding(after(rest, "remove")), "ok");
  else if (after(line, "output") != NULL || after(line, "input") != NULL) respond(add_binding(line), "ok");
  else return false;
  return true;
}

const char *pins_start(void) {
  char line[SETTING_BYTES];
  for (int pin = 0; pin < SOC_GPIO_PIN_COUNT; pin++) {
    binding stored;
    slot *target;
    if (settings_get_pin(pin, line)[0] == '\0') continue;
    const char *problem = parse_binding(line, &stored, &target);
    if (problem == NULL) install(target, stored);
    else ESP_LOGW("metalraft", "%s: %s", line, problem);
  }
  const esp_timer_create_args_t ticking = {.callback = tick, .name = "pins"};
  esp_timer_handle_t timer;
  pthread_attr_t attributes;
  pthread_t thread;
  pthread_attr_init(&attributes);
  const bool is_started = esp_timer_create(&ticking, &timer) == ESP_OK && esp_timer_start_periodic(timer, TICK_MS * 1000) == ESP_OK &&
                          pthread_attr_setstacksize(&attributes, PINS_STACK) == 0 && pthread_create(&thread, &attributes, serve, NULL) == 0;
  return is_started ? NULL : "there is no memory for the pins' thread, so all outputs stay off";
}
