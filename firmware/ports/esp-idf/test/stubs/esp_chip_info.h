#pragma once
#include <stdint.h>
#define CHIP_FEATURE_EMB_FLASH 1u
typedef struct {
  uint32_t features;
} esp_chip_info_t;
void esp_chip_info(esp_chip_info_t *out_info);
