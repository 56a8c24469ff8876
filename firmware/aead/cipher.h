/* ChaCha20-Poly1305 and SHA-256 from mbedTLS. Version 4, which ESP-IDF 6 has, offers them only by the PSA API. Each function returns
 * whether it succeeded. */
#ifndef MR_CIPHER_H
#define MR_CIPHER_H

#include <stdint.h>

#define MR_CIPHER_KEY 32u
#define MR_CIPHER_NONCE 12u
#define MR_CIPHER_TAG 16u
#define MR_CIPHER_HASH 32u

/* A datagram is | `head` bytes, only authenticated | `length` encrypted bytes | tag |. */
int mr_cipher_encrypt(const uint8_t *key, const uint8_t *nonce, uint8_t *datagram, uint32_t head, const uint8_t *message,
                      uint32_t length);
/* In place. */
int mr_cipher_decrypt(const uint8_t *key, const uint8_t *nonce, uint8_t *datagram, uint32_t head, uint32_t length);

/* For secrets. Unlike base/sha256.c, mbedTLS wipes its state, and uses a chip's hash unit. */
int mr_cipher_hash(const uint8_t *bytes, uint32_t length, uint8_t hash[MR_CIPHER_HASH]);

#endif
