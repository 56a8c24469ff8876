/*
 * Three tasks share the bindings. The console edits them. A thread asks the cluster, and may wait for long. A timer never waits for the
 * member: it reads the inputs, and switches off each output that the thread has not renewed in time.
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
#define PINS_STACK 3584
#endif

/* Mains puts a spike on a wire every 10 or 8.3 ms. Readings every 3 ms cannot keep in step with either. */
#define TICK_MS 3
#define DEBOUNCE_TICKS 11
/* Ticks pile up while a flash sector is erased, and then come at once. Readings closer than this are skipped. */
#define MIN_TICK_US 2000
#define ROUND_MS 100
/* A confirmation or a press that is older than this does not count. */
#define FRESH_MS 1000
/* How long an output stays on without a confirmation. That outlasts a change of leader. */
#define HOLD_MS (CONFIG_METALRAFT_ELECTION_TIMEOUT > 1000 ? 3 * CONFIG_METALRAFT_ELECTION_TIMEOUT : 3000)
/* Confirmed rounds in a row, with a settled time, before an output may come on. The leader first has to run the overdue timers. */
#define STEADY_ROUNDS 3
/* Every command wears the flash of all boards. So an input may send a burst, and then one command in each interval. */
#define CHATTER_BURST 30
#define CHATTER_INTERVAL_MS 1000

typedef enum binding_kind { UNBOUND, OUTPUT, INPUT } binding_kind;

typedef enum contact { CONTACT_UNREAD, CONTACT_OPEN, CONTACT_CLOSED } contact;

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
  /* An input: its debounced state, and the readings that speak for each state. */
  contact contact;
  uint8_t closed_ticks, open_ticks;
  /* Whether the cluster has the present level, or is being sent it. */
  bool is_level_sent;
  /* An output: confirmed rounds in a row since its query was last false, that one included; 0 if it was never false. */
  uint8_t rounds_since_false;
  /* The presses that wait for the thread, and the time of the oldest. */
  unsigned presses;
  int64_t pressed_at;
  /* When the input may send a whole burst again, and whether it has been slowed down since it last could. */
  int64_t rested_at;
  bool is_chattering;
  /* The problem that was last logged. It is only compared, since a deployment may free it. */
  const char *logged;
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

/*
 * Noise gets onto an open wire, but not past a closed contact. So a contact closes only with unbroken readings, and opens once most
 * readings say so. A button that is held at the start was never open, and sends nothing.
 */
static void sample(slot *input) {
  const bool is_closed = (gpio_get_level(input->binding.pin) == 0) == input->binding.is_active_low;
  input->closed_ticks = is_closed ? input->closed_ticks + (input->closed_ticks < DEBOUNCE_TICKS) : 0;
  input->open_ticks += is_closed ? -(input->open_ticks > 0) : input->open_ticks < DEBOUNCE_TICKS;
  const contact state = is_closed ? CONTACT_CLOSED : CONTACT_OPEN;
  if (state == input->contact || (is_closed ? input->closed_ticks : input->open_ticks) < DEBOUNCE_TICKS) return;
  if (input->contact == CONTACT_OPEN && input->presses++ == 0) input->pressed_at = now();
  input->contact = state;
  input->is_level_sent = false;
}

static bool is_high(const slot *input) { return (input->contact == CONTACT_OPEN) == input->binding.is_active_low; }

static void tick(void *unused) {
  static uint64_t last_tick;
  const uint64_t time = (uint64_t)esp_timer_get_time();
  (void)unused;
  if (time - last_tick < MIN_TICK_US) return;
  last_tick = time;
  pthread_mutex_lock(&lock);
  for (slot *each = slots; each < slots + MAX_BINDINGS; each++) {
    if (each->binding.kind == INPUT) sample(each);
    else if (each->on_until != 0 && each->on_until <= now()) set_output(each, 0);
  }
  pthread_mutex_unlock(&lock);
}

/* The call is looked up at each use, since a deployment may add, change or remove it. Returns NULL, or the problem. */
static const char *encode(const binding *bound, const char *suffix, uint8_t bytes[ENCODED_BYTES], uint32_t *length) {
  char text[CALL_BYTES + sizeof " false"];
  metalraft_reply reply = {.result = bytes, .capacity = ENCODED_BYTES};
  const metalraft_call_kind kind = bound->kind == OUTPUT ? METALRAFT_CALL_BOOL_QUERY : METALRAFT_CALL_COMMAND;
  strcpy(text, bound->call);
  strcpy(text + strlen(text), suffix);
  const bool is_encoded = metalraft_replica_encode(text, kind, &reply) == METALRAFT_DONE;
  *length = reply.length;
  return is_encoded ? NULL : reply.reason;
}

/* Returns NULL, or the problem. An input sends its level if its call lacks only a bool. A text would take "true" too, but not as a 1. */
static const char *check_call(const binding *bound, bool *sends_level) {
  uint8_t bytes[ENCODED_BYTES];
  uint32_t length;
  const char *problem = encode(bound, "", bytes, &length);
  *sends_level = problem != NULL && bound->kind == INPUT && encode(bound, " true", bytes, &length) == NULL && bytes[length - 1] == 1;
  return *sends_level ? NULL : problem;
}

/* Returns NULL, or why the query has no value. */
static const char *ask(const binding *output, bool *is_true) {
  uint8_t bytes[ENCODED_BYTES], value = 0;
  uint32_t length;
  metalraft_reply reply = {.result = &value, .capacity = sizeof value, .reason = encode(output, "", bytes, &length)};
  const bool has_value = reply.reason == NULL && metalraft_replica_query(bytes, length, METALRAFT_LOCAL, &reply) == METALRAFT_DONE && reply.code == 0;
  *is_true = has_value && value != 0;
  return has_value ? NULL : reply.reason;
}

/* Logs a failure. Returns whether the machine has seen the command, even if it has refused it. */
static bool send_command(const binding *input, const char *suffix) {
  uint8_t bytes[ENCODED_BYTES];
  uint32_t length;
  metalraft_reply reply = {.reason = encode(input, suffix, bytes, &length)};
  const bool is_done = reply.reason == NULL && metalraft_replica_propose(bytes, length, &reply) == METALRAFT_DONE;
  if (!is_done || reply.code != 0) ESP_LOGW("metalraft", "input %d: %s", (int)input->pin, reply.reason);
  return is_done || reply.code != 0;
}

/* Counts a command against an input's rate limit. Returns whether it may be sent. */
static bool may_send(slot *shared) {
  const int64_t time = now();
  pthread_mutex_lock(&lock);
  const int64_t debt = shared->rested_at > time ? shared->rested_at - time : 0;
  const bool is_allowed = debt <= (CHATTER_BURST - 1) * CHATTER_INTERVAL_MS;
  const bool is_new_problem = !is_allowed && !shared->is_chattering;
  const int pin = shared->binding.pin;
  if (is_allowed) shared->rested_at = time + debt + CHATTER_INTERVAL_MS;
  if (!is_allowed || debt == 0) shared->is_chattering = !is_allowed;
  pthread_mutex_unlock(&lock);
  if (is_new_problem) ESP_LOGW("metalraft", "input %d chatters, and is slowed down: check its contact", pin);
  return is_allowed;
}

static void renew_output(slot *shared, int64_t asked_at, bool may_switch_on) {
  const binding asked = copy_of(shared).binding;
  if (asked.kind != OUTPUT) return;
  bool is_on;
  const char *problem = ask(&asked, &is_on);
  pthread_mutex_lock(&lock);
  const bool is_new_problem = problem != NULL && problem != shared->logged;
  shared->logged = problem;
  const bool is_unchanged = shared->binding.kind == OUTPUT && strcmp(shared->binding.call, asked.call) == 0;
  /* A query that has turned true is no leftover from before a power cut, so it need not wait for the time. */
  const bool is_new = shared->rounds_since_false >= STEADY_ROUNDS;
  if (!is_unchanged || problem != NULL) shared->rounds_since_false = 0;
  else if (!is_on) shared->rounds_since_false = 1;
  else if (shared->rounds_since_false > 0 && !is_new) shared->rounds_since_false++;
  const bool may_be_on = (may_switch_on || is_new || shared->on_until != 0) && now() - asked_at <= FRESH_MS;
  if (is_unchanged && (!is_on || may_be_on)) set_output(shared, is_on ? asked_at + HOLD_MS : 0);
  pthread_mutex_unlock(&lock);
  if (is_new_problem) ESP_LOGW("metalraft", "output %d is off, because %s fails: %s", (int)asked.pin, asked.call, problem);
}

/* A leader that is cut off would keep the command in its log, and might commit it hours later. So an input needs a confirmed round too. */
static void send_input(slot *shared, bool is_confirmed, bool is_new_version) {
  pthread_mutex_lock(&lock);
  slot taken = *shared;
  shared->presses = 0;
  shared->is_level_sent = true;
  pthread_mutex_unlock(&lock);
  bool sends_level = false;
  if (taken.binding.kind != INPUT || taken.contact == CONTACT_UNREAD) return;
  /* A member that starts again gets the level anew. So does a deployed version, which may do more with it. */
  bool is_sent = check_call(&taken.binding, &sends_level) == NULL && sends_level && taken.is_level_sent;
  if (sends_level && (!is_sent || is_new_version)) {
    is_sent = is_confirmed && may_send(shared) && send_command(&taken.binding, is_high(&taken) ? " true" : " false");
  }
  pthread_mutex_lock(&lock);
  shared->is_level_sent &= is_sent;
  pthread_mutex_unlock(&lock);
  for (; taken.presses > 0 && !sends_level && may_send(shared); taken.presses--) {
    if (is_confirmed && now() - taken.pressed_at <= FRESH_MS) send_command(&taken.binding, "");
    else ESP_LOGW("metalraft", "input %d: the press is dropped, because no leader responds", (int)taken.binding.pin);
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
  static uint32_t last_version;
  const int64_t asked_at = now();
  const bool can_ask = has_bindings() && metalraft_replica_leader() != 0;
  const bool is_confirmed = can_ask && metalraft_replica_catch_up(NULL) == METALRAFT_DONE && now() - asked_at <= FRESH_MS;
  const bool is_steady = is_confirmed && metalraft_replica_is_time_settled();
  const uint32_t version = is_confirmed ? metalraft_replica_machine_version() : last_version;
  steady_rounds = is_steady ? steady_rounds + (steady_rounds < STEADY_ROUNDS) : 0;
  pthread_mutex_lock(&lock);
  for (int i = 0; i < MAX_BINDINGS && !is_confirmed; i++) slots[i].rounds_since_false = 0;
  pthread_mutex_unlock(&lock);
  for (int i = 0; i < MAX_BINDINGS && is_confirmed; i++) renew_output(&slots[i], asked_at, steady_rounds == STEADY_ROUNDS);
  for (int i = 0; i < MAX_BINDINGS; i++) send_input(&slots[i], is_confirmed, version != last_version);
  last_version = version;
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
  if (!has_pulls && wanted.kind == INPUT) {
    ESP_LOGW("metalraft", "input %d: this GPIO has no pull-%s resistor, so it reads noise: connect 10 kOhm to %s", (int)wanted.pin,
             wanted.is_active_low ? "up" : "down", wanted.is_active_low ? "3.3 V" : "ground");
  }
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
  bool sends_level;
  const char *problem = parse_binding(line, &wanted, &target);
  if (problem == NULL) problem = check_call(&wanted, &sends_level);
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

/* The state of a binding, or its problem. */
static const char *describe(const slot *each) {
  bool is_true = false, sends_level = false;
  const char *problem = each->binding.kind == OUTPUT ? ask(&each->binding, &is_true) : check_call(&each->binding, &sends_level);
  if (problem != NULL) return problem;
  if (each->binding.kind == INPUT && each->contact == CONTACT_UNREAD) return "no steady level yet";
  if (sends_level) return is_high(each) ? "true" : "false";
  if (each->binding.kind == INPUT) return each->contact == CONTACT_CLOSED ? "pressed" : "released";
  if (each->on_until != 0) return "on";
  if (!is_true || metalraft_replica_is_time_settled()) return "off";
  return "off until the cluster knows the date, its timers have ended, or an hour has passed";
}

static void show_bindings(void) {
  const char *separator = "";
  for (int i = 0; i < MAX_BINDINGS; i++) {
    const slot each = copy_of(&slots[i]);
    const binding *bound = &each.binding;
    if (bound->kind == UNBOUND) continue;
    const char *word = bound->kind == OUTPUT ? (bound->is_active_low ? "output low" : "output") : (bound->is_active_low ? "input" : "input high");
    printf("%s%s %d %s (%s)", separator, word, (int)bound->pin, bound->call, describe(&each));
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
