#include "led.h"

#include <stdint.h>

#include "driver/gpio.h"
#include "esp_timer.h"
#include "sdkconfig.h"

#ifdef CONFIG_METALRAFT_LED_ACTIVE_LOW
#define LEVEL_LIT 0
#else
#define LEVEL_LIT 1
#endif

/* The length of a blink, in us: the eye sees it, and those of a busy cluster are still apart. */
#define BLINK 40000

static volatile bool is_set;
static volatile bool wants_blink;
static int64_t blink_end;

void led_open(void) {
  if (CONFIG_METALRAFT_LED_PIN < 0) return;
  gpio_reset_pin((gpio_num_t)CONFIG_METALRAFT_LED_PIN);
  gpio_set_direction((gpio_num_t)CONFIG_METALRAFT_LED_PIN, GPIO_MODE_OUTPUT);
  led_tick();
}

void led_set(bool is_lit) { is_set = is_lit; }

void led_blink(void) { wants_blink = true; }

void led_tick(void) {
  const int64_t now = esp_timer_get_time();
  if (wants_blink && now > blink_end + BLINK) {
    wants_blink = false;
    blink_end = now + BLINK;
  }
  const bool is_lit = is_set != (now < blink_end);
  if (CONFIG_METALRAFT_LED_PIN >= 0) gpio_set_level((gpio_num_t)CONFIG_METALRAFT_LED_PIN, is_lit ? LEVEL_LIT : !LEVEL_LIT);
}
