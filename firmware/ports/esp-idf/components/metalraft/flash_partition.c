/* Writes and erases of esp_partition are done when they return, so there is nothing to sync. */
#include "flash_partition.h"

#include <stddef.h>

#include "esp_partition.h"
#include "flash_log.h"

/* The unit in which SPI flash is erased. */
#define SECTOR 4096u
/* The unit of encryption. */
#define UNIT 16u
/* The unit in which flash is mapped, and the pages that a partition of 1 MiB may touch. */
#define PAGE 0x10000u
#define MAX_PAGES 17u

static int read_at(void *context, uint32_t address, void *into, uint32_t length) {
  return esp_partition_read(context, address, into, length) == ESP_OK ? 0 : -1;
}

static int program(void *context, uint32_t address, const void *bytes, uint32_t length) {
  return esp_partition_write(context, address, bytes, length) == ESP_OK ? 0 : -1;
}

static int erase(void *context, uint32_t sector) {
  const size_t start = (size_t)sector * SECTOR;
  return esp_partition_erase_range(context, start, SECTOR) == ESP_OK ? 0 : -1;
}

static const char *find(mr_flash_device *device, const char *label) {
  const esp_partition_t *found =
      label == NULL ? NULL : esp_partition_find_first(ESP_PARTITION_TYPE_DATA, ESP_PARTITION_SUBTYPE_DATA_UNDEFINED, label);
  if (found == NULL) return "there is no partition for the log: add \"raftlog, data, undefined, , 256K\" to the partition table";
  *device = (mr_flash_device){
      .context = (void *)(uintptr_t)found,
      .sector_size = SECTOR,
      .sector_count = found->size / SECTOR,
      .read = read_at,
      .program = program,
      .erase = erase,
      .is_encrypted = found->encrypted,
  };
  return NULL;
}

/* Whether the cells are erased, without decryption. A sector's first unit may hold the mark of a formatting that lost power. */
static bool is_erased(const esp_partition_t *partition) {
  uint8_t bytes[256];
  for (uint32_t at = 0; at < partition->size; at += sizeof bytes) {
    if (esp_partition_read_raw(partition, at, bytes, sizeof bytes) != ESP_OK) return false;
    for (uint32_t i = at % SECTOR == 0 ? UNIT : 0; i < sizeof bytes; i++) {
      if (bytes[i] != 0xff) return false;
    }
  }
  return true;
}

static const char *format(const mr_flash_device *device) {
  return mr_flash_log_format(device) == MR_FLASH_OK ? NULL : "the log's partition cannot be erased";
}

const char *mr_flash_partition_open(mr_flash_device *device, const char *label) {
  const char *problem = find(device, label);
  return problem == NULL && device->is_encrypted && is_erased(device->context) ? format(device) : problem;
}

const char *mr_flash_partition_erase(const char *label) {
  mr_flash_device device;
  const char *problem = find(&device, label);
  return problem == NULL ? format(&device) : problem;
}

static const uint8_t *map(const esp_partition_t *partition, uint32_t offset, uint32_t size, esp_partition_mmap_handle_t *handle) {
  const void *bytes;
  return esp_partition_mmap(partition, offset, size, ESP_PARTITION_MMAP_DATA, &bytes, handle) == ESP_OK ? bytes : NULL;
}

/*
 * Before 5.1.7, 5.2.6, 5.3.3 and 5.4.1, ESP-IDF flushes the cache only after writes to the first page of a mapping. So each page gets
 * a mapping of its own. They are adjacent, unless the application has left gaps between its own mappings: then this returns NULL.
 */
static const uint8_t *map_by_pages(const esp_partition_t *partition) {
  esp_partition_mmap_handle_t handles[MAX_PAGES];
  const uint8_t *first = NULL;
  unsigned count = 0;
  for (uint32_t offset = 0; count < MAX_PAGES;) {
    const uint32_t page_end = offset + PAGE - (partition->address + offset) % PAGE;
    const uint32_t end = page_end < partition->size ? page_end : partition->size;
    const uint8_t *page = map(partition, offset, end - offset, &handles[count]);
    if (page == NULL) break;
    if (count++ == 0) first = page;
    if (page != first + offset) break;
    if (end == partition->size) return first;
    offset = end;
  }
  while (count > 0) esp_partition_munmap(handles[--count]);
  return NULL;
}

/* A mapping also decrypts. If it shows stale bytes, the file fails its digest and the deployment is refused. */
const mr_slots *mr_flash_partition_slots(void) {
  static mr_flash_device device;
  static mr_slots slots = {&device, NULL};
  esp_partition_mmap_handle_t handle;
  if (slots.bytes != NULL) return &slots;
  if (find(&device, "machines") != NULL) return NULL;
  slots.bytes = map_by_pages(device.context);
  if (slots.bytes == NULL) slots.bytes = map(device.context, 0, device.sector_count * SECTOR, &handle);
  return slots.bytes == NULL ? NULL : &slots;
}
