/*
 * The second flash bank of QEMU's `virt` machine (-drive if=pflash,unit=1): two NOR chips side by side, spoken to by the
 * Common Flash Interface. It erases blocks of 256 KiB; the log wants smaller sectors, so each sector has a block of its own
 * and uses its first 4 KiB. The two blocks after the log are the slots.
 */
#ifndef METALRAFT_NOR_FLASH_H
#define METALRAFT_NOR_FLASH_H

#include "machine/slots.h"

#define NOR_FLASH_SECTOR 4096u
#define NOR_FLASH_SECTORS 64u

extern const mr_flash_device nor_flash;
extern const mr_slots nor_slots;

/* Returns NULL, or why the flash cannot be used. */
const char *nor_flash_open(void);

#endif
