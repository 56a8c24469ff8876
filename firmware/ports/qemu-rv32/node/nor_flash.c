#include "nor_flash.h"

#include <stddef.h>
#include <string.h>

#include "devices.h"

#define BANK UINT32_C(0x22000000)
#define BLOCK UINT32_C(0x40000)
#define SLOTS (BANK + NOR_FLASH_SECTORS * BLOCK)

/* Both chips are told the same, each in its half of a word. */
#define BOTH(command) ((command) | (uint32_t)(command) << 16)

/* Commands. */
enum {
  ERASE = 0x20,
  CLEAR_STATUS = 0x50,
  QUERY = 0x98,
  CONFIRM = 0xd0,
  PROGRAM_BUFFER = 0xe8,
  READ_ARRAY = 0xff,
};

/* A chip's status: it is done, and what went wrong: erasing, programming, no voltage, a locked block. */
enum { DONE = 0x80, FAILED = 0x20 | 0x10 | 0x08 | 0x02 };

/* Words of the response to a query: the letters QRY, and the size of a chip's buffer as a power of two. */
enum { QUERY_AT = 0x55, LETTERS = 0x10, BUFFER_SIZE = 0x2a };

/* Bytes programmed at once; they fit the chips' buffer and do not cross its boundary. */
#define PIECE 512u

/* The longest that a chip may take, in ms. */
#define TIMEOUT 5000u

static uint32_t bus_address_of(uint32_t address) {
  return BANK + address / NOR_FLASH_SECTOR * BLOCK + address % NOR_FLASH_SECTOR;
}

/* Waits until both chips are done. Returns 0, or -1 if one failed. */
static int wait_at(uint32_t bus_address) {
  const uint64_t until = devices_now() + TIMEOUT;
  for (;;) {
    const uint32_t status = *devices_register(bus_address);
    if ((status & BOTH(DONE)) == BOTH(DONE)) return (status & BOTH(FAILED)) == 0 ? 0 : -1;
    if (devices_now() > until) return -1;
  }
}

/* The chips go back to being read as memory. */
static void end(uint32_t bus_address, int result) {
  if (result != 0) *devices_register(bus_address) = BOTH(CLEAR_STATUS);
  *devices_register(bus_address) = BOTH(READ_ARRAY);
}

static int read_at(void *context, uint32_t address, void *into, uint32_t length) {
  uint8_t *to = into;
  (void)context;
  while (length > 0) {
    const uint32_t room = NOR_FLASH_SECTOR - address % NOR_FLASH_SECTOR;
    const uint32_t part = length < room ? length : room;
    memcpy(to, (const void *)(uintptr_t)bus_address_of(address), part);
    to += part;
    address += part;
    length -= part;
  }
  return 0;
}

static int program_piece(uint32_t bus_address, const uint8_t *from, uint32_t length) {
  *devices_register(bus_address) = BOTH(PROGRAM_BUFFER);
  if (wait_at(bus_address) != 0) return -1;
  *devices_register(bus_address) = BOTH(length / 4 - 1);
  for (uint32_t at = 0; at < length; at += 4) {
    uint32_t word;
    memcpy(&word, from + at, sizeof word);
    *devices_register(bus_address + at) = word;
  }
  *devices_register(bus_address) = BOTH(CONFIRM);
  return wait_at(bus_address);
}

/* Whole units of 16 bytes within a block. */
static int program_at(uint32_t start, const uint8_t *from, uint32_t length) {
  int result = 0;
  for (uint32_t bus_address = start; result == 0 && length > 0;) {
    const uint32_t room = PIECE - bus_address % PIECE;
    const uint32_t part = length < room ? length : room;
    result = program_piece(bus_address, from, part);
    bus_address += part;
    from += part;
    length -= part;
  }
  end(start, result);
  return result;
}

static int program(void *context, uint32_t address, const void *bytes, uint32_t length) {
  (void)context;
  return program_at(bus_address_of(address), bytes, length);
}

static int program_slot(void *context, uint32_t address, const void *bytes, uint32_t length) {
  (void)context;
  return program_at(SLOTS + address, bytes, length);
}

/* The context is the address of the device's first block. */
static int erase(void *context, uint32_t sector) {
  const uint32_t bus_address = (uint32_t)(uintptr_t)context + sector * BLOCK;
  *devices_register(bus_address) = BOTH(ERASE);
  *devices_register(bus_address) = BOTH(CONFIRM);
  const int result = wait_at(bus_address);
  end(bus_address, result);
  return result;
}

const mr_flash_device nor_flash = {
    .context = (void *)BANK,
    .sector_size = NOR_FLASH_SECTOR,
    .sector_count = NOR_FLASH_SECTORS,
    .read = read_at,
    .program = program,
    .erase = erase,
};

static const mr_flash_device slots_device = {
    .context = (void *)SLOTS,
    .sector_size = BLOCK,
    .sector_count = 2,
    .program = program_slot,
    .erase = erase,
};

const mr_slots nor_slots = {&slots_device, (const uint8_t *)SLOTS};

const char *nor_flash_open(void) {
  char letters[3];
  *devices_register(BANK + 4 * QUERY_AT) = BOTH(QUERY);
  for (uint32_t i = 0; i < sizeof letters; i++) letters[i] = (char)*devices_register(BANK + 4 * (LETTERS + i));
  const uint32_t buffer = *devices_register(BANK + 4 * BUFFER_SIZE) & 0xffu;
  end(BANK, 0);
  if (memcmp(letters, "QRY", sizeof letters) != 0) return "no flash responds: give the emulator -drive if=pflash,unit=1";
  if (UINT32_C(1) << buffer < PIECE) return "the flash's buffer is smaller than this driver was built for";
  return NULL;
}
