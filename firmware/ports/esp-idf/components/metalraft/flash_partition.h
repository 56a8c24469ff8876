/* The log's flash: a raw data partition, encrypted or not. Both functions return NULL, or the problem. */
#ifndef ESP_FLASH_PARTITION_H
#define ESP_FLASH_PARTITION_H

#include "flash_device.h"

const char *mr_flash_partition_open(mr_flash_device *device, const char *label);
const char *mr_flash_partition_erase(const char *label);

#endif
