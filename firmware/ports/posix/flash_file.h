/* Flash in a file, for a node that runs as a process: 4 KiB sectors, as on a chip. */
#ifndef POSIX_FLASH_FILE_H
#define POSIX_FLASH_FILE_H

#include "machine/slots.h"

#define POSIX_FLASH_SECTOR 4096u
/* A file is made with so many sectors: 256 KiB. */
#define POSIX_FLASH_SECTORS 64u
/* Those of the slots' file: room for the longest machine in each half. */
#define POSIX_SLOT_SECTORS 66u

typedef struct posix_flash {
  mr_flash_device device;
  int file;
} posix_flash;

/* Opens the file, or makes it, erased, and keeps others out. Returns NULL, or what is wrong. */
const char *posix_flash_open(posix_flash *flash, const char *path);

/* The same for the slots, which lie beside the flash at `path` in PATH.slots. */
const char *posix_slots_open(mr_slots *slots, posix_flash *flash, const char *path);

#endif
