/* The flash of the log and of the slots: raw data partitions, encrypted or not. */
#ifndef ESP_FLASH_PARTITION_H
#define ESP_FLASH_PARTITION_H

#include "machine/slots.h"

/* Both return NULL, or the problem. */
const char *mr_flash_partition_open(mr_flash_device *device, const char *label);
const char *mr_flash_partition_erase(const char *label);

/* The slots in the partition "machines"; NULL if there is none, or it cannot be mapped. It stays mapped from the first call on. */
const mr_slots *mr_flash_partition_slots(void);

#endif
