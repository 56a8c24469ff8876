/*
 * Two slots of flash for the deployed files of a .wasm machine. Each is half of the device.
 *
 *   | head | note | unused up to byte 256 | the file |
 *   head: | "MRS1" | u32 length | u64 index | SHA-256 | u32 origin | 8 zeros | u32 CRC32C of the bytes before |
 *
 * The head is erased first and written last. A slot counts only if its head is whole and the file has its digest. So a loss of power at
 * any byte leaves the former file, the new one, or an empty slot.
 *
 * The note is optional, and records the latest deployment when no head does: a withdrawal, or a file that has not
 * arrived. It has the form of a head, with the version that was running in place of the length.
 */
#ifndef MR_SLOTS_H
#define MR_SLOTS_H

#include <stdint.h>

#include "flash_device.h"
#include "sha256.h"

#define MR_SLOT_PAGE 256u

typedef struct mr_slots {
  /* An even number of sectors, each a multiple of 256 bytes. Only `program`, `erase` and `sync` are called. */
  const mr_flash_device *device;
  /* The whole device as memory, which shows each write once that has returned. Machines are loaded from here. */
  const uint8_t *bytes;
} mr_slots;

typedef struct mr_slot_head {
  /* The index of the file's deployment, or 0; and the origin of the log to which that refers. */
  uint64_t index;
  uint32_t origin;
  uint32_t length;
  uint8_t sha256[MR_SHA256_BYTES];
} mr_slot_head;

/* The longest file. */
uint32_t mr_slot_capacity(const mr_slots *slots);

const uint8_t *mr_slot_file(const mr_slots *slots, uint32_t slot);

/* Returns whether the head is whole. The file is not checked. */
int mr_slot_read_head(const mr_slots *slots, uint32_t slot, mr_slot_head *head);
int mr_slot_read_note(const mr_slots *slots, uint32_t slot, mr_slot_head *note);

/* The next four return 0, or -1 if the device has failed. */

/* Writes a file in order, from offset 0 on, and erases sectors as it reaches them. Each offset is a multiple of 256. */
int mr_slot_write(const mr_slots *slots, uint32_t slot, uint32_t offset, const uint8_t *bytes, uint32_t length);
/* Makes a written file count. */
int mr_slot_seal(const mr_slots *slots, uint32_t slot, const mr_slot_head *head);
/* Once after a slot is cleared, which a write at offset 0 does too. */
int mr_slot_write_note(const mr_slots *slots, uint32_t slot, const mr_slot_head *note);
int mr_slot_clear(const mr_slots *slots, uint32_t slot);

#endif
