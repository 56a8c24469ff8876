#include "slots.h"

#include <string.h>

#include "bytes.h"
#include "crc32c.h"

#define MAGIC UINT32_C(0x3153524d)
/* The unit of a program. */
#define UNIT 16u

enum { AT_LENGTH = 4, AT_INDEX = 8, AT_SHA256 = 16, AT_ORIGIN = 48, AT_CRC = 60, HEAD_BYTES = 64 };

static uint32_t start_of(const mr_slots *slots, uint32_t slot) {
  return slot * (slots->device->sector_count / 2) * slots->device->sector_size;
}

static int sync_device(const mr_flash_device *device) { return device->sync == NULL || device->sync(device->context) == 0 ? 0 : -1; }

uint32_t mr_slot_capacity(const mr_slots *slots) { return start_of(slots, 1) < MR_SLOT_PAGE ? 0 : start_of(slots, 1) - MR_SLOT_PAGE; }

const uint8_t *mr_slot_file(const mr_slots *slots, uint32_t slot) { return slots->bytes + start_of(slots, slot) + MR_SLOT_PAGE; }

static int read_head(const uint8_t *bytes, mr_slot_head *head) {
  if (mr_get_u32(bytes) != MAGIC || mr_get_u32(bytes + AT_CRC) != mr_crc32c(0, bytes, AT_CRC)) return 0;
  head->index = mr_get_u64(bytes + AT_INDEX);
  head->origin = mr_get_u32(bytes + AT_ORIGIN);
  head->length = mr_get_u32(bytes + AT_LENGTH);
  memcpy(head->sha256, bytes + AT_SHA256, MR_SHA256_BYTES);
  return 1;
}

int mr_slot_read_head(const mr_slots *slots, uint32_t slot, mr_slot_head *head) {
  return read_head(slots->bytes + start_of(slots, slot), head) && head->length <= mr_slot_capacity(slots);
}

int mr_slot_read_note(const mr_slots *slots, uint32_t slot, mr_slot_head *note) {
  return read_head(slots->bytes + start_of(slots, slot) + HEAD_BYTES, note);
}

int mr_slot_clear(const mr_slots *slots, uint32_t slot) {
  const mr_flash_device *device = slots->device;
  return device->erase(device->context, start_of(slots, slot) / device->sector_size) == 0 ? sync_device(device) : -1;
}

int mr_slot_write(const mr_slots *slots, uint32_t slot, uint32_t offset, const uint8_t *bytes, uint32_t length) {
  const mr_flash_device *device = slots->device;
  uint8_t page[MR_SLOT_PAGE];
  if (offset == 0 && mr_slot_clear(slots, slot) != 0) return -1;
  for (uint32_t done = 0; done < length; done += MR_SLOT_PAGE) {
    const uint32_t address = start_of(slots, slot) + MR_SLOT_PAGE + offset + done;
    const uint32_t part = length - done < MR_SLOT_PAGE ? length - done : MR_SLOT_PAGE;
    if (address % device->sector_size == 0 && device->erase(device->context, address / device->sector_size) != 0) return -1;
    memset(page, 0xff, sizeof page);
    memcpy(page, bytes + done, part);
    if (device->program(device->context, address, page, (part + UNIT - 1) / UNIT * UNIT) != 0) return -1;
  }
  return 0;
}

static int write_head(const mr_slots *slots, uint32_t address, const mr_slot_head *head) {
  const mr_flash_device *device = slots->device;
  uint8_t bytes[HEAD_BYTES] = {0};
  mr_put_u32(bytes, MAGIC);
  mr_put_u32(bytes + AT_LENGTH, head->length);
  mr_put_u64(bytes + AT_INDEX, head->index);
  memcpy(bytes + AT_SHA256, head->sha256, MR_SHA256_BYTES);
  mr_put_u32(bytes + AT_ORIGIN, head->origin);
  mr_put_u32(bytes + AT_CRC, mr_crc32c(0, bytes, AT_CRC));
  if (device->program(device->context, address, bytes, sizeof bytes) != 0 || sync_device(device) != 0) return -1;
  return memcmp(slots->bytes + address, bytes, sizeof bytes) == 0 ? 0 : -1;
}

int mr_slot_seal(const mr_slots *slots, uint32_t slot, const mr_slot_head *head) {
  return write_head(slots, start_of(slots, slot), head);
}

int mr_slot_write_note(const mr_slots *slots, uint32_t slot, const mr_slot_head *note) {
  return write_head(slots, start_of(slots, slot) + HEAD_BYTES, note);
}
