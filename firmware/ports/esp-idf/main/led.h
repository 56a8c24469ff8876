/* A LED that is lit while the board leads, and is inverted for a moment when the state changes. */
#ifndef ESP_LED_H
#define ESP_LED_H

#include <stdbool.h>

void led_open(void);

/* For any task. */
void led_set(bool is_lit);
void led_blink(void);

/* Updates the pin: to be called every few ms. */
void led_tick(void);

#endif
