/* A flash log with edited cells. It is refused, or it opens and can be read and written. */
#include <string.h>

#include "bytes.h"
#include "crc32c.h"
#include "support.h"

#define SECTOR 1024u
#define SECTORS 12u
#define ENTRY 48u

static const mr_flash_config config = {.cluster = 7, .node = 1, .max_entry = 256, .image_bytes = 1024};
static uint8_t sample[SECTOR * SECTORS], cells[SECTOR * SECTORS];
static nor_model nor;
static mr_flash_log flash;

/* Replaces the firmware's checksum, so that edited records are taken for sound ones. */
uint32_t mr_crc32c(uint32_t crc, const void *bytes, size_t length) {
  (void)crc, (void)bytes, (void)length;
  return 0;
}

/* Writes records of each kind. A damaged log may refuse any of them. */
static void write_round(uint32_t entries) {
  static const uint8_t image[600];
  uint8_t entry[ENTRY] = {0};
  mr_flash_log_hard_state(&flash, flash.state.term + 1, 1);
  mr_put_u64(entry, flash.state.term);
  mr_put_u32(entry + 8, ENTRY - 16);
  for (; entries > 0; entries--) mr_flash_log_append(&flash, flash.state.last + 1, entry, ENTRY);
  mr_flash_log_truncate(&flash, flash.state.last);
  if (mr_flash_log_image_begin(&flash, flash.state.last - 2, flash.state.term) != MR_FLASH_OK) return;
  if (mr_flash_log_image_write(&flash, 0, image, sizeof image) != MR_FLASH_OK || mr_flash_log_image_finish(&flash) != MR_FLASH_OK) return;
  mr_flash_log_compact(&flash, flash.state.snapshot_index);
  mr_flash_log_set_label(&flash, image);
  mr_flash_log_ahead(&flash);
}

static void read_all(void) {
  uint8_t bytes[300];
  uint64_t term;
  for (uint64_t index = flash.state.compacted; index != flash.state.last; index++) {
    fuzz_expect(index - flash.state.compacted < MR_FLASH_ENTRIES, "an open log has more entries than room for them");
    mr_flash_log_read(&flash, index + 1, 4, bytes, sizeof bytes);
    mr_flash_log_term(&flash, index + 1, &term);
  }
  for (uint32_t at = 0; mr_flash_log_image_read(&flash, at, bytes, sizeof bytes) == sizeof bytes;) at += sizeof bytes;
  mr_flash_log_label(&flash, bytes);
}

static void make_sample(void) {
  nor_init(&nor, cells, SECTOR, SECTORS);
  fuzz_expect(mr_flash_log_open(&flash, &nor.device, &config) == MR_FLASH_OK, "a blank log does not open");
  for (unsigned round = 0; round < 12; round++) write_round(8);
  fuzz_expect(flash.failure == 0 && flash.state.compacted > 0, "the sample is not written");
  memcpy(sample, cells, sizeof cells);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
  fuzz_input input = {data, size};
  if (nor.cells == NULL) make_sample();
  nor_init(&nor, cells, SECTOR, SECTORS);
  memcpy(cells, sample, sizeof cells);
  while (input.length > 0) fuzz_edit(&input, cells, sizeof cells);
  for (unsigned starts = 0; starts < 2 && mr_flash_log_open(&flash, &nor.device, &config) == MR_FLASH_OK; starts++) {
    read_all();
    for (unsigned round = 0; round < 4; round++) write_round(8);
    read_all();
  }
  return 0;
}
