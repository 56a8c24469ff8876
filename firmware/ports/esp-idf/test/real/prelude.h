/* The declarations that the headers in the crate esp-wifi-sys need from ESP-IDF headers which it lacks. */
#pragma once
#include <stdint.h>
#define IDF_DEPRECATED(reason)
typedef int BaseType_t;
typedef unsigned UBaseType_t;
typedef uint32_t TickType_t;
typedef void *TaskHandle_t;
typedef struct esp_netif_inherent_config esp_netif_inherent_config_t;

/* Settings that WIFI_INIT_CONFIG_DEFAULT asks for, as ESP-IDF's Kconfig sets them. */
#define CONFIG_ESP_WIFI_STATIC_RX_BUFFER_NUM 10
#define CONFIG_ESP_WIFI_DYNAMIC_RX_BUFFER_NUM 32
#define CONFIG_ESP_WIFI_TX_BUFFER_TYPE 1
#define CONFIG_ESP_WIFI_DYNAMIC_RX_MGMT_BUF 0
#define CONFIG_ESP_WIFI_ESPNOW_MAX_ENCRYPT_NUM 7
