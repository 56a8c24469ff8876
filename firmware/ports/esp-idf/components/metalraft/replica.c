/* The member's thread: its start, its loop and its end. Only the start takes memory from the heap. */
#include "replica.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/time.h>
#include <unistd.h>

#include "esp_log.h"
#include "esp_random.h"
#include "esp_timer.h"
#include "flash_partition.h"
#include "member_task.h"
#include "metalraft/module.h"
#include "pool.h"
#include "report.h"
#include "sdkconfig.h"
#include "settings.h"
#include "udp.h"

/* The start of 2020, in seconds since 1970. A clock that shows less was never set. */
#define EARLIEST_DATE 1577836800
/* A pause for tasks of lower priority after so many ticks without one: a whole tick of FreeRTOS, in us. */
#define BUSY_TICKS 8
#define PAUSE (1000000 / CONFIG_FREERTOS_HZ)

#if CONFIG_METALRAFT_POOL_KIB > 0
#define RAM_HINT "set CONFIG_METALRAFT_POOL_KIB=0, or CONFIG_METALRAFT_ENGINE_WASM2C=y"
#elif defined(CONFIG_METALRAFT_ENGINE_WASM2C)
#define RAM_HINT "start the member before other users of the heap, or give the machine less state"
#else
#define RAM_HINT "use the engine hybrid or wasm2c, which keep code in flash"
#endif

static const char tag[] = "metalraft";

/* Guarded by the lock. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static enum { STOPPED, STARTING, RUNNING, STOPPING } state;
static replica_call *calls;
static bool is_asleep;
static uint32_t leader;
static char problem[MR_NODE_PROBLEM];

/* The thread's own. */
static __thread bool is_own_thread;
static metalraft_replica_config config;
static uint64_t pool[POOL_BYTES / sizeof(uint64_t)];
static metalraft_core core;
static mr_node node;
static mr_console console;
static mr_udp udp = {.socket = -1};
static mr_flash_device flash;
static mr_aead aead;

static uint64_t now(void *context) {
  (void)context;
  return (uint64_t)esp_timer_get_time() / 1000;
}

static uint64_t date(void *context) {
  struct timeval time;
  (void)context;
  if (gettimeofday(&time, NULL) != 0 || time.tv_sec < EARLIEST_DATE) return 0;
  return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_usec / 1000;
}

static uint32_t random_bits(void *context) {
  (void)context;
  return esp_random();
}

static void log_line(void *context, const char *line) {
  (void)context;
  ESP_LOGW(tag, "%s", line);
}

static const mr_platform platform = {
    MR_UDP_PLATFORM(&udp), .now = now, .date = date, .random = random_bits, .log = log_line, .flash = &flash,
};

static bool is_set(const char *text) { return text != NULL && text[0] != '\0'; }

/* A machine's share of the static pool is missing from the heap, so a part that starts before the machine is the first to fail. */
static const char *lacks_ram(const char *detail) {
#ifdef MACHINE_CODE_BYTES
  snprintf(node.problem, sizeof node.problem,
           "there is too little RAM for the machine %.40s, which takes %u KiB with this engine (%.127s): " RAM_HINT, MACHINE_NAME,
           (unsigned)((MACHINE_POOL_BYTES + 1023) / 1024), detail);
#else
  snprintf(node.problem, sizeof node.problem, "there is too little RAM (%.127s): " RAM_HINT, detail);
#endif
  return node.problem;
}

static const char *open_core(void) {
  char report[MR_REPORT_LINE];
  const metalraft_core_options options = {
      .module = metalraft_module,
      .module_bytes = metalraft_module_bytes,
      .sha256 = metalraft_module_sha256,
      .pool = (uint8_t *)pool,
      .pool_bytes = sizeof pool,
      .arena_bytes = METALRAFT_ARENA_BYTES,
      .stack_bytes = METALRAFT_STACK_BYTES,
  };
  const int32_t status = metalraft_core_open(&core, &options);
  mr_report_core(&core, config.id, report);
  ESP_LOGI(tag, "%s", report);
  if (status == METALRAFT_STATUS_OK) return NULL;
  /* The module has the right digest, so only memory can keep the engine from loading it. */
  if (core.fault.kind == METALRAFT_FAULT_MODULE) return lacks_ram(core.fault.detail);
  metalraft_fault_text(&core, node.problem, sizeof node.problem);
  return node.problem;
}

static const char *begin_aead(void) {
  uint8_t seed[MR_AEAD_KEY];
  esp_fill_random(seed, sizeof seed);
  return mr_aead_begin(&aead, config.id, config.cluster, config.key, seed);
}

static const char *start_node(const mr_members *members) {
  char report[MR_REPORT_LINE];
  const mr_node_options options = {
      .plan = mr_board_plan(config.cluster, config.id, config.election_timeout),
      .machine = config.machine,
      .bootstrap = (const uint8_t *)members->words,
      .bootstrap_length = members->length,
      .aead = is_set(config.key) ? &aead : NULL,
      .unsealed_too = config.unsealed_too,
      .slots = mr_flash_partition_slots(),
  };
  if (mr_node_start(&node, &core, &platform, &options) != 0) return node.problem;
  mr_console_init(&console, &node, NULL, NULL);
  mr_report_log(&node, report);
  ESP_LOGI(tag, "%s", report);
  return NULL;
}

/* Returns NULL, or the problem. Not inlined: the loop does without its buffers. */
__attribute__((noinline)) static const char *start(void) {
  mr_members members = {.length = 0};
  char text[MR_MEMBERS_PROBLEM];
  if (config.id == 0 || config.cluster == 0) return "a member needs an id and a cluster that are not 0";
  if (config.election_timeout < MR_MIN_ELECTION_TIMEOUT || config.election_timeout > MR_MAX_ELECTION_TIMEOUT) {
    return "the election timeout must be from 20 to 3600000 ms";
  }
  if (is_set(config.members) && mr_members_parse(&members, config.members, text) != 0) {
    snprintf(node.problem, sizeof node.problem, "the list of members %s", text);
    return node.problem;
  }
  snprintf(text, sizeof text, "0.0.0.0:%u", (unsigned)config.port);
  const char *failure = is_set(config.key) ? begin_aead() : NULL;
  if (failure == NULL) failure = mr_flash_partition_open(&flash, config.partition);
  if (failure == NULL) failure = open_core();
  if (failure == NULL) failure = mr_udp_open(&udp, text, log_line);
  if (failure == NULL) failure = start_node(&members);
  if (failure != NULL) return failure;
  failure = mr_task_begin();
  if (failure != NULL) mr_node_stop(&node);
  return failure;
}

static void notify(uint64_t *changes) {
  const uint32_t present = node.core.state->leader;
  pthread_mutex_lock(&lock);
  const bool has_other_leader = leader != present;
  leader = present;
  pthread_mutex_unlock(&lock);
  if (has_other_leader && config.on_leader != NULL) config.on_leader(config.context, present);
  if (*changes != node.counts.changes && config.on_change != NULL) config.on_change(config.context, node.core.state->applied);
  *changes = node.counts.changes;
}

/* Runs until the member is stopped or fails. Returns NULL, or the problem. */
static const char *run(void) {
  uint64_t changes = 0;
  for (unsigned busy = 0;;) {
    const int32_t wait = mr_node_tick(&node);
    if (wait < 0) return node.problem;
    notify(&changes);
    mr_task_feed_watchdog();
    pthread_mutex_lock(&lock);
    const bool is_stopping = state == STOPPING;
    replica_call *call = is_stopping ? NULL : calls;
    if (call != NULL) calls = call->next;
    const bool is_idle = is_asleep = call == NULL && wait > 0;
    pthread_mutex_unlock(&lock);
    if (is_stopping) return NULL;
    if (call != NULL) call->run(call, &console);
    busy = is_idle ? 0 : busy + 1;
    if (is_idle) mr_task_sleep(udp.socket, wait);
    else if (busy % BUSY_TICKS == 0) usleep(PAUSE);
  }
}

/* Called with the lock. */
static const char *why_stopped(void) { return problem[0] != '\0' ? problem : "the member is not started"; }

static void *live(void *unused) {
  is_own_thread = true;
  const char *failure = start();
  const bool has_started = failure == NULL;
  if (has_started) {
    pthread_mutex_lock(&lock);
    state = RUNNING;
    pthread_cond_broadcast(&changed);
    pthread_mutex_unlock(&lock);
    failure = run();
    mr_task_end();
    mr_node_stop(&node);
  }
  const bool is_transient = core.fault.kind == METALRAFT_FAULT_TRAP || core.fault.kind == METALRAFT_FAULT_INVARIANT;
  const metalraft_replica_config last = config;
  mr_udp_close(&udp);
  metalraft_core_close(&core);
  is_own_thread = false;
  pthread_mutex_lock(&lock);
  snprintf(problem, sizeof problem, "%s", failure == NULL ? "" : failure);
  for (; calls != NULL; calls = calls->next) {
    calls->error = why_stopped();
    calls->is_complete = true;
  }
  leader = 0;
  state = STOPPED;
  pthread_cond_broadcast(&changed);
  pthread_mutex_unlock(&lock);
  if (has_started && failure != NULL && last.on_failure != NULL) last.on_failure(last.context, problem, is_transient);
  return unused;
}

/* Called with the lock, which it releases meanwhile. */
static void wake(void) {
  if (!is_asleep) return;
  is_asleep = false;
  pthread_mutex_unlock(&lock);
  mr_task_wake();
  pthread_mutex_lock(&lock);
}

const char *metalraft_check_members(const char *text) {
  static char sentence[sizeof "the list of members " + MR_MEMBERS_PROBLEM] = "the list of members ";
  mr_members members;
  const bool is_sound = !is_set(text) || mr_members_parse(&members, text, sentence + sizeof "the list of members " - 1) == 0;
  return is_sound ? NULL : sentence;
}

const char *metalraft_check_key(const char *key) { return is_set(key) ? mr_aead_check_keys(key) : NULL; }

const char *metalraft_replica_start(const metalraft_replica_config *wanted) {
  const char *failure = "the member runs already";
  pthread_mutex_lock(&lock);
  if (state == STOPPED) {
    config = *wanted;
    state = mr_task_start(live) ? STARTING : STOPPED;
    snprintf(problem, sizeof problem, "%s", state == STOPPED ? lacks_ram("no stack for the member's thread") : "");
    while (state == STARTING) pthread_cond_wait(&changed, &lock);
    failure = problem[0] == '\0' ? NULL : problem;
  }
  pthread_mutex_unlock(&lock);
  return failure;
}

void metalraft_replica_stop(void) {
  pthread_mutex_lock(&lock);
  while (state == STARTING) pthread_cond_wait(&changed, &lock);
  if (state == RUNNING) state = STOPPING;
  wake();
  while (state == STOPPING && !is_own_thread) pthread_cond_wait(&changed, &lock);
  pthread_mutex_unlock(&lock);
}

uint32_t metalraft_replica_leader(void) {
  pthread_mutex_lock(&lock);
  const uint32_t id = leader;
  pthread_mutex_unlock(&lock);
  return id;
}

const char *metalraft_replica_erase(const char *partition) {
  pthread_mutex_lock(&lock);
  const char *failure = state == STOPPED ? mr_flash_partition_erase(partition) : "the member runs: stop it first";
  if (failure == NULL) problem[0] = '\0';
  pthread_mutex_unlock(&lock);
  return failure;
}

const char *mr_replica_run(replica_call *call) {
  if (is_own_thread) return "a callback cannot wait for its own member: hand the work to another task";
  pthread_mutex_lock(&lock);
  if (state == STOPPED) {
    call->error = why_stopped();
  } else {
    replica_call **last = &calls;
    while (*last != NULL) last = &(*last)->next;
    *last = call;
    wake();
    while (!call->is_complete) pthread_cond_wait(&changed, &lock);
  }
  pthread_mutex_unlock(&lock);
  return call->error;
}

void mr_replica_complete(replica_call *call) {
  pthread_mutex_lock(&lock);
  call->is_complete = true;
  pthread_cond_broadcast(&changed);
  pthread_mutex_unlock(&lock);
}

mr_console *mr_replica_own_console(void) { return is_own_thread ? &console : NULL; }

const metalraft_machine *metalraft_configured_machine(void) {
#ifdef MACHINE_CODE_BYTES
  return metalraft_wasm_machine(metalraft_machine_file, metalraft_machine_file_bytes);
#else
  return metalraft_store_machine();
#endif
}
