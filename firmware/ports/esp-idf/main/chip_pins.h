/* The pins that each chip needs for itself. For another chip, add a branch from its datasheet. */
#ifndef ESP_CHIP_PINS_H
#define ESP_CHIP_PINS_H

#include <stdbool.h>
#include <stddef.h>

#include "driver/gpio.h"
#include "esp_chip_info.h"
#include "sdkconfig.h"

#ifdef CONFIG_IDF_TARGET_ESP32
static inline bool chip_is_console_pin(int pin) { return pin == 1 || pin == 3; }
static inline bool chip_is_memory_pin(int pin) {
  esp_chip_info_t chip;
  esp_chip_info(&chip);
#ifdef CONFIG_SPIRAM
  chip.features |= CHIP_FEATURE_EMB_FLASH;
#endif
  /* PSRAM, and flash in the chip's package, take two more. */
  return (pin >= 6 && pin <= 11) || ((pin == 16 || pin == 17) && (chip.features & CHIP_FEATURE_EMB_FLASH) != 0);
}
#elif defined(CONFIG_IDF_TARGET_ESP32C3)
static inline bool chip_is_console_pin(int pin) { return pin >= 18 && pin <= 21; }
static inline bool chip_is_memory_pin(int pin) { return pin >= 11 && pin <= 17; }
#elif defined(CONFIG_IDF_TARGET_ESP32S3)
static inline bool chip_is_console_pin(int pin) { return pin == 19 || pin == 20 || pin == 43 || pin == 44; }
#if defined(CONFIG_ESPTOOLPY_OCT_FLASH) || defined(CONFIG_SPIRAM_MODE_OCT)
static inline bool chip_is_memory_pin(int pin) { return pin >= 26 && pin <= 37; }
#else
static inline bool chip_is_memory_pin(int pin) { return pin >= 26 && pin <= 32; }
#endif
#else
#define CHIP_IS_UNKNOWN
#endif

/* Returns NULL, or why the pin cannot be used. */
static inline const char *chip_check_pin(int pin, bool is_output) {
  if (pin >= SOC_GPIO_PIN_COUNT || !GPIO_IS_VALID_GPIO(pin)) return "this chip has no such GPIO";
  if (is_output && !GPIO_IS_VALID_OUTPUT_GPIO(pin)) return "that GPIO can only be an input";
  if (pin == CONFIG_METALRAFT_LED_PIN) return "the status LED has that GPIO: choose another, or move the LED in menuconfig";
#ifdef CONFIG_ESP_CONSOLE_UART_CUSTOM
  if (pin == CONFIG_ESP_CONSOLE_UART_TX_GPIO || pin == CONFIG_ESP_CONSOLE_UART_RX_GPIO) return "the console needs that GPIO: choose another";
#endif
#ifdef CHIP_IS_UNKNOWN
  return "the free pins of this chip are not known: add it to main/chip_pins.h";
#else
  if (chip_is_memory_pin(pin)) return "the flash or PSRAM needs that GPIO: choose another";
  return chip_is_console_pin(pin) ? "the console needs that GPIO: choose another" : NULL;
#endif
}

#endif
