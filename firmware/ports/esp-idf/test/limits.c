/*
 * The port's times and sizes in docs/reference/boards.md, each at its last accepted value and at the next. It runs on
 * one thread and a virtual clock, so it includes the sources whose steps it calls. Compile it with MR_FLASH_SMALL.
 */
#include <assert.h>

#include "driver/uart.h"
#include "driver/usb_serial_jtag.h"
#include "flash_partition.c"
#include "pins.c"
#include "serial.h"

#define MIB 0x100000u

/* The pins, and a member whose queries are all true. Times are in ms. */
static int64_t clock_ms, read_delay;
static bool is_pressed, is_lit;
static unsigned commands;
static const char *warning = "";

static void pass(int64_t duration) {
  for (; duration > 0; duration--) {
    if (++clock_ms % TICK_MS == 0) tick(NULL);
  }
}

int64_t esp_timer_get_time(void) { return clock_ms * 1000; }
int gpio_get_level(gpio_num_t pin) { return !is_pressed; }
esp_err_t gpio_set_level(gpio_num_t pin, uint32_t level) { return is_lit = level, ESP_OK; }
void fake_log(char level, const char *tag, const char *text, ...) { warning = text; }
uint32_t metalraft_replica_leader(void) { return 1; }
uint32_t metalraft_replica_machine_version(void) { return 1; }
bool metalraft_replica_is_time_settled(void) { return true; }
metalraft_outcome metalraft_replica_catch_up(metalraft_reply *reply) { return pass(read_delay), METALRAFT_DONE; }
metalraft_outcome metalraft_replica_encode(const char *text, metalraft_call_kind kind, metalraft_reply *reply) {
  return METALRAFT_DONE;
}
metalraft_outcome metalraft_replica_propose(const void *bytes, uint32_t length, metalraft_reply *reply) {
  return commands++, METALRAFT_DONE;
}
metalraft_outcome metalraft_replica_query(const void *bytes, uint32_t length, metalraft_consistency consistency,
                                          metalraft_reply *reply) {
  *(uint8_t *)reply->result = 1;
  return METALRAFT_DONE;
}

static void check_output(void) {
  slots[0] = (slot){.binding = {.kind = OUTPUT}};
  for (unsigned reads = 1; reads <= 3; reads++) {
    pass(ROUND_MS);
    run_round();
    assert(is_lit == (reads == 3));
  }
  assert(clock_ms == 300);
  pass(2999);
  assert(is_lit);
  pass(1);
  assert(!is_lit);
}

/* Holds the button from a reading on, for so many further ms. Returns the number of commands that it sends. */
static unsigned press(int64_t duration, int64_t delay) {
  const unsigned before = commands;
  pass(20 * TICK_MS - clock_ms % TICK_MS - 1);
  is_pressed = true;
  pass(1 + duration);
  is_pressed = false;
  read_delay = delay;
  run_round();
  return commands - before;
}

static void check_input(void) {
  slots[0] = (slot){.binding = {.kind = INPUT, .is_active_low = true}};
  /* Beyond 32 bits, as after 50 days. */
  clock_ms += UINT32_MAX;
  assert(press(29, 0) == 0 && press(30, 0) == 1);
  assert(press(30, 1000) == 1 && press(30, 1001) == 0 && strstr(warning, "the press is dropped") != NULL);
  pass(1000);
  commands = press(30, 0);
  const int64_t began_at = clock_ms;
  for (int64_t presses = 2; presses <= 10000; presses++) {
    press(30, 0);
    const int64_t allowed = 30 + (clock_ms - began_at) / 1000;
    assert(commands == (presses < allowed ? presses : allowed));
    assert((strstr(warning, "chatters") != NULL) == (commands < presses));
  }
}

/* The console's drivers, which drop the bytes that exceed their buffers. Pasted lines have 64 bytes. */
static struct driver {
  uint32_t capacity, pasted, taken;
} drivers[2];

static int take(struct driver *driver, char *byte) {
  if (driver->taken == driver->pasted || driver->taken == driver->capacity) return 0;
  *byte = (driver->pasted - ++driver->taken) % 64 == 0 ? '\n' : 'a';
  return 1;
}

esp_err_t uart_driver_install(uart_port_t port, int rx_bytes, int tx_bytes, int queue_size, QueueHandle_t *queue,
                              int flags) {
  return drivers[0].capacity = rx_bytes, ESP_OK;
}
esp_err_t usb_serial_jtag_driver_install(usb_serial_jtag_driver_config_t *config) {
  return drivers[1].capacity = config->rx_buffer_size, ESP_OK;
}
int uart_read_bytes(uart_port_t port, void *into, uint32_t length, TickType_t ticks) { return take(&drivers[0], into); }
int usb_serial_jtag_read_bytes(void *into, uint32_t length, TickType_t ticks) { return take(&drivers[1], into); }

static void check_paste(struct driver *driver) {
  char line[64];
  unsigned lines = 0;
  assert(serial_open() == NULL);
  driver->pasted = 2048;
  for (unsigned i = 0; i < driver->pasted; i++) lines += serial_read_line(line, sizeof line) && strlen(line) == 63;
  assert(lines == 32);
}

/* One partition, which begins in the last sector of a page. */
static esp_partition_t area = {.address = PAGE - SECTOR};
static uint8_t cells[MIB + PAGE];
static unsigned mappings;

const esp_partition_t *esp_partition_find_first(esp_partition_type_t type, esp_partition_subtype_t subtype,
                                                const char *label) {
  return &area;
}
esp_err_t esp_partition_read(const esp_partition_t *from, size_t at, void *into, size_t size) {
  return memcpy(into, cells + at, size), ESP_OK;
}
esp_err_t esp_partition_write(const esp_partition_t *to, size_t at, const void *from, size_t size) {
  return memcpy(cells + at, from, size), ESP_OK;
}
esp_err_t esp_partition_erase_range(const esp_partition_t *of, size_t at, size_t size) {
  return memset(cells + at, 0xff, size), ESP_OK;
}
void esp_partition_munmap(esp_partition_mmap_handle_t handle) { mappings--; }
esp_err_t esp_partition_mmap(const esp_partition_t *of, size_t at, size_t size, esp_partition_mmap_memory_t memory,
                             const void **bytes, esp_partition_mmap_handle_t *handle) {
  *bytes = cells + at;
  *handle = mappings++;
  return ESP_OK;
}

static void check_mapping(void) {
  area.size = MIB;
  assert(map_by_pages(&area) == cells && mappings == 17);
  /* Each of the two slots grows by a sector. */
  area.size += 2 * SECTOR;
  mappings = 0;
  assert(mr_flash_partition_slots()->bytes == cells && mappings == 1);
}

static int open_log(mr_flash_log *log) {
  static mr_flash_device device;
  assert(find(&device, "raftlog") == NULL);
  return mr_flash_log_open(log, &device, &(mr_flash_config){1, 1, 1024, 1024});
}

/* The entries go around the ring twice. Each is its term, the length of its payload, and that payload. */
static void check_small_locations(void) {
  static mr_flash_log log;
  uint64_t entry[128] = {1, sizeof entry - 16}, found[128];
  area.size = MIB;
  assert(mr_flash_partition_erase("raftlog") == NULL);
  assert(strstr(mr_flash_text(open_log(&log)), "too large for MR_FLASH_SMALL") != NULL);
  area.size -= SECTOR;
  assert(open_log(&log) == MR_FLASH_OK && mr_flash_log_hard_state(&log, 1, 1) == MR_FLASH_OK);
  for (uint64_t index = 1; index <= 2 * MIB / sizeof entry; index++) {
    entry[2] = index;
    assert(mr_flash_log_append(&log, index, (uint8_t *)entry, sizeof entry) == MR_FLASH_OK);
    if (index % 200 == 0)
      assert(mr_flash_log_compact(&log, index - 100) == MR_FLASH_OK && open_log(&log) == MR_FLASH_OK);
    assert(mr_flash_log_read(&log, index, 1, (uint8_t *)found, sizeof found) > 0 &&
           memcmp(found, entry, sizeof entry) == 0);
  }
}

int main(void) {
  check_output();
  check_input();
  check_mapping();
  check_small_locations();
  for (unsigned i = 0; i < 2; i++) check_paste(&drivers[i]);
  return 0;
}
