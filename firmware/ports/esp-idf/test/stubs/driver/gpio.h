#pragma once
#include <stdint.h>
#include "esp_err.h"
#include "hal/gpio_types.h"
#include "soc/soc_caps.h"
#define GPIO_IS_VALID_GPIO(pin) ((1ULL << (pin) & SOC_GPIO_VALID_GPIO_MASK) != 0)
#define GPIO_IS_VALID_OUTPUT_GPIO(pin) ((1ULL << (pin) & SOC_GPIO_VALID_OUTPUT_GPIO_MASK) != 0)
typedef struct {
  uint64_t pin_bit_mask;
  gpio_mode_t mode;
  gpio_pullup_t pull_up_en;
  gpio_pulldown_t pull_down_en;
} gpio_config_t;
esp_err_t gpio_config(const gpio_config_t *config);
esp_err_t gpio_reset_pin(gpio_num_t gpio_num);
esp_err_t gpio_set_direction(gpio_num_t gpio_num, gpio_mode_t mode);
esp_err_t gpio_set_level(gpio_num_t gpio_num, uint32_t level);
int gpio_get_level(gpio_num_t gpio_num);
