/*
 * ESP-IDF on a PC, as far as the component and the example use it: two partitions and NVS in files, Wi-Fi, pins, a timer, a slow name server,
 * and a UART on standard input. The environment says what kind of board it is:
 *
 *   FAKE_FLASH       the file of the log's partition; the slots and NVS are beside it
 *   FAKE_ENCRYPTED   flash encryption is on
 *   FAKE_IP          the address that the router gives; 127.0.0.1 by default
 *   FAKE_MMU_GAP     a mapping of one page goes into a gap elsewhere; the cache works as in ESP-IDF 5.4.1
 *   FAKE_NO_DATE     the clock is never set
 *   FAKE_NO_NETWORK  the Wi-Fi network is never found
 *   FAKE_SLOW_STOP   stopping the Wi-Fi driver takes four seconds
 *   FAKE_USB         the typed bytes arrive on the chip's own USB port, and not on the UART
 *   FAKE_BAD_ANTENNA the board connects only with a transmit power of at most 8.5 dBm
 *
 * The end of the input cuts the power. A typed line that begins with "!" is for the fakes:
 *
 *   !led             the level that was last written to an output, and how often that has changed
 *   !pin N           the level of a pin (-1 if it floats), and how often it has changed
 *   !drive N LEVELS  puts levels on a pin from outside, one for each reading, such as 0101000. The last one stays
 *   !pile N          fires the timer 50 times at once, as after an erase, while a spike pulls the pin low
 *   !wifi, !lose     the calls of the Wi-Fi driver, and the same after a loss of the connection
 *   !cut, !mend      drops all datagrams from and to this board, and ends that
 *   !forget          drops them until the driver connects anew, as an access point that has forgotten the board
 *   !fragment        makes the heap refuse large blocks, as when network buffers have split it; responds with the
 *                    bytes of the large blocks that it has given out
 *   !break, !hang    makes the flash fail, or the member's thread hang
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "driver/gpio.h"
#include "driver/uart.h"
#include "driver/usb_serial_jtag.h"
#include "esp_log.h"
#include "esp_netif.h"
#include "esp_partition.h"
#include "esp_pthread.h"
#include "esp_random.h"
#include "esp_sntp.h"
#include "esp_system.h"
#include "esp_task_wdt.h"
#include "esp_timer.h"
#include "esp_wifi.h"
#include "nvs_flash.h"

#define SECTOR 4096u
#define MMU_PAGE 0x10000u
#define SLOTS_BYTES 0x40000u
#define MAX_HANDLERS 4
#define MAX_NVS_ENTRIES 32
#define MAX_FRAGMENT 1024u
/* The exit status of a restart. */
#define RESTARTED 3

typedef struct nvs_entry {
  char key[16];
  char value[512];
} nvs_entry;

/* FAKE_PARTITION_BYTES comes from partitions.csv. */
static uint8_t *cells;
static nvs_entry *nvs;
static volatile int is_broken, is_cut_off, is_forgotten, hangs, is_fragmented;
static esp_partition_t partition = {.type = ESP_PARTITION_TYPE_DATA,
                                    .subtype = ESP_PARTITION_SUBTYPE_DATA_UNDEFINED,
                                    .address = 0x200000,
                                    .size = FAKE_PARTITION_BYTES,
                                    .erase_size = SECTOR,
                                    .label = "raftlog"};
/* Its cells hold what a mapping shows, so they are never encrypted. */
static esp_partition_t slots = {.size = SLOTS_BYTES, .label = "machines"};
static uint8_t *slot_cells;
/* The slots as mappings show them, and the pages at which a mapping begins. */
static uint8_t cache[SLOTS_BYTES], gap[MMU_PAGE];
static bool begins_mapping[SLOTS_BYTES / MMU_PAGE];

void *__libc_malloc(size_t bytes);

static size_t large_bytes;

void *malloc(size_t bytes) {
  if (is_fragmented && bytes > MAX_FRAGMENT) return NULL;
  if (bytes > BUFSIZ) large_bytes += bytes;
  return __libc_malloc(bytes);
}

/* On a chip, WAMR's mappings come from the heap too. */
void *mmap(void *hint, size_t bytes, int protection, int flags, int file, off_t offset) {
  errno = ENOMEM;
  return is_fragmented ? MAP_FAILED : (void *)syscall(SYS_mmap, hint, bytes, protection, flags, file, offset);
}

/* Maps a file, which is made and filled if it is not there. */
static void *map_file(const char *suffix, size_t bytes, int fill) {
  char path[1024];
  snprintf(path, sizeof path, "%s%s", getenv("FAKE_FLASH"), suffix);
  const int is_new = access(path, F_OK) != 0;
  const int file = open(path, O_RDWR | O_CREAT, 0600);
  void *memory = ftruncate(file, (off_t)bytes) == 0 ? mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0) : MAP_FAILED;
  if (memory == MAP_FAILED) exit(2);
  return is_new ? memset(memory, fill, bytes) : memory;
}

void app_main(void);

int main(void) {
  cells = map_file("", FAKE_PARTITION_BYTES, 0xff);
  slot_cells = map_file(".slots", slots.size, 0xff);
  nvs = map_file(".nvs", MAX_NVS_ENTRIES * sizeof *nvs, 0);
  partition.encrypted = getenv("FAKE_ENCRYPTED") != NULL;
  /* ESP-IDF buffers both by lines. */
  setvbuf(stdout, NULL, _IOLBF, BUFSIZ);
  setvbuf(stderr, NULL, _IOLBF, BUFSIZ);
  app_main();
  for (;;) pause();
}

const esp_partition_t *esp_partition_find_first(esp_partition_type_t type, esp_partition_subtype_t subtype,
                                                const char *label) {
  if (type != partition.type || subtype != partition.subtype) return NULL;
  return strcmp(label, partition.label) == 0 ? &partition : strcmp(label, slots.label) == 0 ? &slots : NULL;
}

static uint8_t *cells_of(const esp_partition_t *of) { return of == &slots ? slot_cells : cells; }

static esp_err_t check(const esp_partition_t *wanted, size_t offset, size_t size) {
  if ((wanted != &partition && wanted != &slots) || offset > wanted->size) return ESP_ERR_INVALID_ARG;
  return size > wanted->size - offset ? ESP_ERR_INVALID_SIZE : ESP_OK;
}

static uint8_t key_at(const esp_partition_t *of, size_t offset) { return of->encrypted ? (uint8_t)((uint32_t)offset * 0x9e3779b1u >> 24) : 0; }

esp_err_t esp_partition_mmap(const esp_partition_t *of, size_t offset, size_t size, esp_partition_mmap_memory_t memory,
                             const void **out_ptr, esp_partition_mmap_handle_t *out_handle) {
  if (of != &slots || memory != ESP_PARTITION_MMAP_DATA || size == 0 || check(of, offset, size) != ESP_OK) return ESP_ERR_INVALID_ARG;
  *out_ptr = memcpy(cache + offset, slot_cells + offset, size);
  if (getenv("FAKE_MMU_GAP") != NULL && offset == 0 && size <= MMU_PAGE) *out_ptr = gap;
  *out_handle = offset / MMU_PAGE;
  if (begins_mapping[*out_handle]) return ESP_FAIL;
  begins_mapping[*out_handle] = true;
  return ESP_OK;
}

void esp_partition_munmap(esp_partition_mmap_handle_t handle) { begins_mapping[handle] = false; }

/* As in ESP-IDF 5.4.0, only the first page of a mapping shows a write. */
static void flush_cache(const esp_partition_t *of, size_t offset, size_t size) {
  if (of != &slots) return;
  if (begins_mapping[offset / MMU_PAGE] || getenv("FAKE_MMU_GAP") != NULL) memcpy(cache + offset, slot_cells + offset, size);
}

esp_err_t esp_partition_read_raw(const esp_partition_t *from, size_t src_offset, void *dst, size_t size) {
  const esp_err_t error = check(from, src_offset, size);
  if (error == ESP_OK) memcpy(dst, cells_of(from) + src_offset, size);
  return error;
}

esp_err_t esp_partition_read(const esp_partition_t *from, size_t src_offset, void *dst, size_t size) {
  /* ESP-IDF decrypts through a mapping, and fails an assertion when it removes an empty one. */
  if (from->encrypted && size == 0 && (from->address + src_offset) % MMU_PAGE == 0) {
    fprintf(stderr, "assert failed: spi_flash_munmap\n");
    esp_restart();
  }
  const esp_err_t error = esp_partition_read_raw(from, src_offset, dst, size);
  for (size_t i = 0; error == ESP_OK && i < size; i++) ((uint8_t *)dst)[i] ^= key_at(from, src_offset + i);
  return error;
}

/* Stricter than a chip that is not encrypted: whole units of 16 bytes. */
esp_err_t esp_partition_write(const esp_partition_t *to, size_t dst_offset, const void *src, size_t size) {
  const uint8_t *bytes = src;
  const esp_err_t error = check(to, dst_offset, size);
  if (error != ESP_OK) return error;
  if (dst_offset % 16 != 0 || size % 16 != 0) return ESP_ERR_INVALID_ARG;
  if (is_broken) return ESP_FAIL;
  for (size_t i = 0; i < size; i++) cells_of(to)[dst_offset + i] &= bytes[i] ^ key_at(to, dst_offset + i);
  flush_cache(to, dst_offset, size);
  return ESP_OK;
}

esp_err_t esp_partition_erase_range(const esp_partition_t *of, size_t offset, size_t size) {
  const esp_err_t error = check(of, offset, size);
  if (error != ESP_OK) return error;
  if (offset % SECTOR != 0 || size % SECTOR != 0) return ESP_ERR_INVALID_ARG;
  if (is_broken) return ESP_FAIL;
  memset(cells_of(of) + offset, 0xff, size);
  flush_cache(of, offset, size);
  return ESP_OK;
}

static __thread esp_pthread_cfg_t thread_settings;
static __thread int is_watched, was_fed;

esp_pthread_cfg_t esp_pthread_get_default_config(void) { return (esp_pthread_cfg_t){.stack_size = 3072, .prio = 5, .pin_to_core = -1}; }

esp_err_t esp_pthread_get_cfg(esp_pthread_cfg_t *settings) {
  *settings = thread_settings;
  return settings->stack_size == 0 ? ESP_ERR_NOT_FOUND : ESP_OK;
}

esp_err_t esp_pthread_set_cfg(const esp_pthread_cfg_t *settings) {
  if (settings->stack_size < 768) return ESP_ERR_INVALID_ARG;
  fprintf(stderr, "new threads: priority %u, core %d\n", (unsigned)settings->prio, settings->pin_to_core);
  thread_settings = *settings;
  return ESP_OK;
}

esp_err_t esp_task_wdt_add(void *task) { return task == NULL && is_watched++ == 0 ? ESP_OK : ESP_ERR_INVALID_ARG; }

esp_err_t esp_task_wdt_reset(void) {
  was_fed = is_watched;
  return is_watched ? ESP_OK : ESP_ERR_NOT_FOUND;
}

esp_err_t esp_task_wdt_delete(void *task) {
  if (task != NULL || !is_watched) return ESP_ERR_NOT_FOUND;
  fprintf(stderr, "a task leaves the watchdog, %s\n", was_fed ? "which it has fed" : "unfed");
  is_watched = 0;
  return ESP_OK;
}

static volatile struct pin {
  gpio_mode_t mode;
  bool is_pulled_up, is_pulled_down;
  /* The output register, and the levels from outside that are still to come. */
  int written;
  const char *driven;
  /* The last level that it had without floating, and the changes of that. */
  bool has_level;
  int level, changes;
} pins[SOC_GPIO_PIN_COUNT];
static volatile int led_level, led_changes;

static int level_of(volatile struct pin *pin) {
  if (pin->mode == GPIO_MODE_OUTPUT) return pin->written;
  return pin->driven != NULL ? pin->driven[0] == '1' : pin->is_pulled_up ? 1 : pin->is_pulled_down ? 0 : -1;
}

static esp_err_t settle(volatile struct pin *pin) {
  const int level = level_of(pin);
  if (level < 0) return ESP_OK;
  pin->changes += pin->has_level && pin->level != level;
  pin->level = level;
  pin->has_level = true;
  return ESP_OK;
}

static volatile struct pin *pin_at(int number) {
  if (number < 0 || number >= SOC_GPIO_PIN_COUNT) abort();
  return &pins[number];
}

esp_err_t gpio_config(const gpio_config_t *config) {
  volatile struct pin *pin = pin_at(__builtin_ctzll(config->pin_bit_mask));
  pin->is_pulled_up = config->pull_up_en;
  pin->is_pulled_down = config->pull_down_en;
  pin->mode = config->mode;
  return settle(pin);
}

esp_err_t gpio_reset_pin(gpio_num_t number) {
  return gpio_config(&(gpio_config_t){.pin_bit_mask = 1ULL << number, .pull_up_en = GPIO_PULLUP_ENABLE});
}

esp_err_t gpio_set_direction(gpio_num_t number, gpio_mode_t mode) {
  pin_at(number)->mode = mode;
  return settle(pin_at(number));
}

esp_err_t gpio_set_level(gpio_num_t number, uint32_t level) {
  volatile struct pin *pin = pin_at(number);
  pin->written = (int)level;
  if (pin->mode != GPIO_MODE_OUTPUT) return ESP_OK;
  led_changes += led_level != (int)level;
  led_level = (int)level;
  return settle(pin);
}

int gpio_get_level(gpio_num_t number) {
  volatile struct pin *pin = pin_at(number);
  const char *driven = pin->driven;
  const int level = pin->mode == GPIO_MODE_INPUT && level_of(pin) == 1;
  if (driven != NULL && strlen(driven) > 1) __sync_bool_compare_and_swap(&pin->driven, driven, driven + 1);
  return level;
}

esp_event_base_t const WIFI_EVENT = "WIFI_EVENT";
esp_event_base_t const IP_EVENT = "IP_EVENT";

static struct {
  esp_event_base_t base;
  int32_t id;
  esp_event_handler_t handler;
  void *context;
} handlers[MAX_HANDLERS];
static int handler_count;
static char wifi_calls[256];

static void note(const char *call) {
  const size_t used = strlen(wifi_calls);
  snprintf(wifi_calls + used, sizeof wifi_calls - used, "%s%s", used == 0 ? "" : " ", call);
}

static void tell(esp_event_base_t base, int32_t id, void *data) {
  for (int i = 0; i < handler_count; i++) {
    const int is_for = handlers[i].base == base && (handlers[i].id == ESP_EVENT_ANY_ID || handlers[i].id == id);
    if (is_for) handlers[i].handler(handlers[i].context, base, id, data);
  }
}

static void disconnect(uint8_t reason) {
  wifi_event_sta_disconnected_t event = {.reason = reason};
  tell(WIFI_EVENT, WIFI_EVENT_STA_DISCONNECTED, &event);
}

esp_err_t esp_event_loop_create_default(void) { return ESP_OK; }

esp_err_t esp_event_handler_register(esp_event_base_t base, int32_t id, esp_event_handler_t handler, void *arg) {
  if (handler_count == MAX_HANDLERS) return ESP_FAIL;
  handlers[handler_count].base = base;
  handlers[handler_count].id = id;
  handlers[handler_count].handler = handler;
  handlers[handler_count].context = arg;
  handler_count++;
  return ESP_OK;
}

esp_err_t esp_netif_init(void) { return ESP_OK; }

esp_netif_t *esp_netif_create_default_wifi_sta(void) {
  static char interface;
  return (esp_netif_t *)&interface;
}

esp_err_t esp_wifi_init(const wifi_init_config_t *config) {
  note("init");
  return config->magic == WIFI_INIT_CONFIG_MAGIC ? ESP_OK : ESP_ERR_INVALID_ARG;
}

esp_err_t esp_wifi_set_mode(wifi_mode_t mode) {
  note("mode");
  return mode == WIFI_MODE_STA ? ESP_OK : ESP_ERR_INVALID_ARG;
}

esp_err_t esp_wifi_set_config(wifi_interface_t interface, wifi_config_t *conf) {
  char text[64];
  snprintf(text, sizeof text, "config:%.32s:%d", (const char *)conf->sta.ssid, (int)interface);
  note(text);
  if (conf->sta.scan_method == WIFI_ALL_CHANNEL_SCAN && conf->sta.sort_method == WIFI_CONNECT_AP_BY_SIGNAL) note("strongest");
  return ESP_OK;
}

static int8_t tx_power = 80;

esp_err_t esp_wifi_set_max_tx_power(int8_t power) {
  if (strstr(wifi_calls, "start") == NULL || power < 8 || power > 84) return ESP_FAIL;
  tx_power = power;
  return ESP_OK;
}

esp_err_t esp_wifi_set_ps(wifi_ps_type_t type) {
  note(type == WIFI_PS_NONE ? "awake" : "sleeps");
  return ESP_OK;
}

esp_err_t esp_wifi_start(void) {
  note("start");
  tell(WIFI_EVENT, WIFI_EVENT_STA_START, NULL);
  return ESP_OK;
}

esp_err_t esp_wifi_stop(void) {
  note("stop");
  if (getenv("FAKE_SLOW_STOP") != NULL) sleep(4);
  return ESP_OK;
}

void esp_sntp_setservername(uint8_t index, const char *server) {
  if (index == 0) note(server);
}

void esp_sntp_init(void) { note("sntp"); }

/* The first attempt fails, as it now and then does. */
esp_err_t esp_wifi_connect(void) {
  static int attempts;
  ip_event_got_ip_t got = {.ip_info = {{0x0100007f}, {0xff}, {0}}, .ip_changed = true};
  if (getenv("FAKE_IP") != NULL) got.ip_info.ip.addr = inet_addr(getenv("FAKE_IP"));
  note("connect");
  is_forgotten = 0;
  const bool is_garbled = getenv("FAKE_BAD_ANTENNA") != NULL && tx_power > 34;
  if (attempts++ == 0) disconnect(is_garbled ? WIFI_REASON_AUTH_EXPIRE : WIFI_REASON_NO_AP_FOUND);
  else if (!is_garbled && getenv("FAKE_NO_NETWORK") == NULL) tell(IP_EVENT, IP_EVENT_STA_GOT_IP, &got);
  return ESP_OK;
}

/* Made by another version of ESP-IDF, until it is erased. */
static esp_err_t nvs_state = ESP_ERR_NVS_NEW_VERSION_FOUND;
esp_err_t nvs_flash_init(void) { return nvs_state; }
esp_err_t nvs_flash_erase(void) {
  nvs_state = ESP_OK;
  return ESP_OK;
}

esp_err_t nvs_open(const char *name, nvs_open_mode_t mode, nvs_handle_t *handle) {
  (void)name;
  *handle = mode;
  return nvs_state;
}

/* The entry of a key, or the first free one. */
static nvs_entry *entry_of(const char *key) {
  nvs_entry *entry = nvs;
  while (entry->key[0] != '\0' && strcmp(entry->key, key) != 0) entry++;
  return entry;
}

esp_err_t nvs_get_str(nvs_handle_t handle, const char *key, char *value, size_t *length) {
  const nvs_entry *entry = entry_of(key);
  (void)handle;
  if (entry->key[0] == '\0') return ESP_ERR_NVS_NOT_FOUND;
  return (size_t)snprintf(value, *length, "%s", entry->value) < *length ? ESP_OK : ESP_ERR_INVALID_SIZE;
}

esp_err_t nvs_set_str(nvs_handle_t handle, const char *key, const char *value) {
  nvs_entry *entry = entry_of(key);
  if (handle != NVS_READWRITE) return ESP_FAIL;
  snprintf(entry->key, sizeof entry->key, "%s", key);
  snprintf(entry->value, sizeof entry->value, "%s", value);
  return ESP_OK;
}

esp_err_t nvs_get_u32(nvs_handle_t handle, const char *key, uint32_t *value) {
  char text[12];
  const esp_err_t error = nvs_get_str(handle, key, text, &(size_t){sizeof text});
  if (error == ESP_OK) *value = (uint32_t)strtoul(text, NULL, 10);
  return error;
}

esp_err_t nvs_set_u32(nvs_handle_t handle, const char *key, uint32_t value) {
  char text[12];
  snprintf(text, sizeof text, "%lu", (unsigned long)value);
  return nvs_set_str(handle, key, text);
}

esp_err_t nvs_commit(nvs_handle_t handle) { return handle == NVS_READWRITE ? ESP_OK : ESP_FAIL; }

void nvs_close(nvs_handle_t handle) { (void)handle; }

const char *esp_err_to_name(esp_err_t code) { return code == ESP_OK ? "ESP_OK" : "ESP_FAIL"; }

/* The name "late" is 127.0.0.1 at the second attempt. A look-up of any other name never ends. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
  static struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {0x0100007f}};
  static struct addrinfo result = {.ai_addr = (struct sockaddr *)&address};
  static int attempts;
  (void)service, (void)hints;
  while (strcmp(name, "late") != 0) pause();
  *found = &result;
  return attempts++ == 0 ? EAI_FAIL : 0;
}

void freeaddrinfo(struct addrinfo *found) { (void)found; }

/* A datagram of one byte wakes the member, and does not leave the board. */
ssize_t sendto(int socket, const void *bytes, size_t length, int flags, const struct sockaddr *to, socklen_t to_length) {
  if ((is_cut_off || is_forgotten) && length > 1) return (ssize_t)length;
  return syscall(SYS_sendto, socket, bytes, length, flags, to, to_length);
}

ssize_t recvfrom(int socket, void *bytes, size_t capacity, int flags, struct sockaddr *from, socklen_t *from_length) {
  while (hangs) pause();
  const ssize_t length = syscall(SYS_recvfrom, socket, bytes, capacity, flags, from, from_length);
  if (!(is_cut_off || is_forgotten) || length <= 1) return length;
  errno = EAGAIN;
  return -1;
}

esp_err_t uart_driver_install(uart_port_t port, int rx_bytes, int tx_bytes, int queue_size, QueueHandle_t *queue, int flags) {
  (void)tx_bytes, (void)queue_size, (void)queue, (void)flags;
  return port == 0 && rx_bytes > 128 ? ESP_OK : ESP_ERR_INVALID_ARG;
}

static char next_byte(void) {
  char byte;
  if (read(STDIN_FILENO, &byte, 1) != 1) _exit(0);
  return byte;
}

static void pile_up(volatile struct pin *pin);

static void take_line_for_fakes(void) {
  char line[256] = "";
  int number, end;
  for (char byte, *at = line; (byte = next_byte()) != '\r' && at < line + sizeof line - 1;) *at++ = byte;
  if (strcmp(line, "lose") == 0) disconnect(WIFI_REASON_AUTH_FAIL);
  if (strcmp(line, "forget") == 0) is_forgotten = 1;
  if (strcmp(line, "break") == 0) is_broken = 1;
  if (strcmp(line, "fragment") == 0) is_fragmented = 1;
  if (strcmp(line, "hang") == 0) hangs = 1;
  if (strcmp(line, "cut") == 0 || strcmp(line, "mend") == 0) is_cut_off = line[0] == 'c';
  if (sscanf(line, "drive %d %n", &number, &end) == 1) pin_at(number)->driven = strdup(line + end);
  if (sscanf(line, "pile %d", &number) == 1) pile_up(pin_at(number));
  if (sscanf(line, "pin %d", &number) == 1) printf("%d after %d\n", level_of(pin_at(number)), pin_at(number)->changes);
  else if (strcmp(line, "fragment") == 0) printf("%zu\n", large_bytes);
  else if (strcmp(line, "led") == 0) printf("%d after %d\n", led_level, led_changes);
  else printf("%s\n", wifi_calls);
}

static int read_port(bool is_usb, void *into, TickType_t ticks) {
  static char last = '\n';
  struct pollfd input = {STDIN_FILENO, POLLIN, 0};
  if (poll(&input, is_usb == (getenv("FAKE_USB") != NULL), (int)ticks) <= 0) return 0;
  const char byte = next_byte();
  if (byte == '!' && last == '\n') {
    take_line_for_fakes();
    return 0;
  }
  *(char *)into = last = byte;
  return 1;
}

int uart_read_bytes(uart_port_t port, void *into, uint32_t length, TickType_t ticks) {
  return port == 0 && length == 1 ? read_port(false, into, ticks) : -1;
}

esp_err_t usb_serial_jtag_driver_install(usb_serial_jtag_driver_config_t *config) { return config->rx_buffer_size > 64 ? ESP_OK : ESP_ERR_INVALID_ARG; }

int usb_serial_jtag_read_bytes(void *into, uint32_t length, TickType_t ticks) { return length == 1 ? read_port(true, into, ticks) : -1; }

void fake_log(char level, const char *tag, const char *format, ...) {
  char line[1024];
  va_list arguments;
  va_start(arguments, format);
  vsnprintf(line, sizeof line, format, arguments);
  va_end(arguments);
  fprintf(stderr, "%c %s: %s\n", level, tag, line);
}

int64_t esp_timer_get_time(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int gettimeofday(struct timeval *time, void *zone) {
  *time = (struct timeval){0};
  return getenv("FAKE_NO_DATE") != NULL ? 0 : (int)syscall(SYS_gettimeofday, time, zone);
}

/* A program has one timer. */
static struct esp_timer {
  esp_timer_create_args_t args;
  /* 0 while it is stopped. */
  int64_t due, period;
  pthread_mutex_t lock;
} only_timer = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void pile_up(volatile struct pin *pin) {
  pin->driven = "0";
  for (int i = 0; i < 50; i++) only_timer.args.callback(only_timer.args.arg);
  pin->driven = "1";
}

static void *run_timer(void *argument) {
  for (struct esp_timer *timer = argument;; usleep(1000)) {
    pthread_mutex_lock(&timer->lock);
    const bool is_due = timer->due != 0 && timer->due <= esp_timer_get_time();
    if (is_due) timer->due = timer->period == 0 ? 0 : esp_timer_get_time() + timer->period;
    pthread_mutex_unlock(&timer->lock);
    if (is_due) timer->args.callback(timer->args.arg);
  }
  return NULL;
}

esp_err_t esp_timer_create(const esp_timer_create_args_t *args, esp_timer_handle_t *handle) {
  pthread_t thread;
  if (only_timer.args.callback != NULL) return ESP_FAIL;
  only_timer.args = *args;
  *handle = &only_timer;
  return pthread_create(&thread, NULL, run_timer, *handle) == 0 ? ESP_OK : ESP_FAIL;
}

/* As in ESP-IDF, only a timer that is stopped can be started, and only one that runs can be stopped. */
static esp_err_t set_timer(struct esp_timer *timer, int64_t due, int64_t period) {
  pthread_mutex_lock(&timer->lock);
  const bool is_allowed = (timer->due == 0) != (due == 0);
  if (is_allowed) timer->due = due, timer->period = period;
  pthread_mutex_unlock(&timer->lock);
  return is_allowed ? ESP_OK : ESP_FAIL;
}

esp_err_t esp_timer_start_once(esp_timer_handle_t timer, uint64_t us) { return set_timer(timer, esp_timer_get_time() + (int64_t)us, 0); }

esp_err_t esp_timer_start_periodic(esp_timer_handle_t timer, uint64_t us) {
  return set_timer(timer, esp_timer_get_time() + (int64_t)us, (int64_t)us);
}

esp_err_t esp_timer_stop(esp_timer_handle_t timer) { return set_timer(timer, 0, 0); }

uint32_t esp_random(void) {
  static uint32_t state;
  if (state == 0) state = (uint32_t)getpid() * 2654435761u | 1;
  state ^= state << 13;
  state ^= state >> 17;
  state ^= state << 5;
  return state;
}

void esp_fill_random(void *buf, size_t len) {
  uint8_t *bytes = buf;
  for (size_t i = 0; i < len; i++) bytes[i] = (uint8_t)esp_random();
}

void esp_restart(void) { _exit(RESTARTED); }
