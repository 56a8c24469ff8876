#pragma once
#include <stdint.h>
void esp_sntp_init(void);
void esp_sntp_setservername(uint8_t index, const char *server);
