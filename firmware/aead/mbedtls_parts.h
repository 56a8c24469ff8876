/* The parts of mbedTLS that are built: its MBEDTLS_CONFIG_FILE. ESP-IDF builds its own by the project's settings. */
#define MBEDTLS_CHACHA20_C
#define MBEDTLS_CHACHAPOLY_C
#define MBEDTLS_POLY1305_C
#define MBEDTLS_SHA256_C
