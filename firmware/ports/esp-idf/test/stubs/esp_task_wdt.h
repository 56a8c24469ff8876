#pragma once
#include "esp_err.h"
/* A TaskHandle_t; NULL is the caller. */
esp_err_t esp_task_wdt_add(void *task);
esp_err_t esp_task_wdt_reset(void);
esp_err_t esp_task_wdt_delete(void *task);
