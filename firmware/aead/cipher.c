#include "cipher.h"

#include <mbedtls/build_info.h>

#if MBEDTLS_VERSION_MAJOR >= 4 || defined(MR_CIPHER_PSA)
#include <psa/crypto.h>

/* A key is imported for one datagram: the sessions would fill PSA's slots, which the whole program shares. */
static int import_key(const uint8_t *key, psa_key_id_t *id) {
  psa_key_attributes_t attributes = psa_key_attributes_init();
  psa_set_key_type(&attributes, PSA_KEY_TYPE_CHACHA20);
  psa_set_key_algorithm(&attributes, PSA_ALG_CHACHA20_POLY1305);
  psa_set_key_usage_flags(&attributes, PSA_KEY_USAGE_ENCRYPT | PSA_KEY_USAGE_DECRYPT);
  return psa_crypto_init() == PSA_SUCCESS && psa_import_key(&attributes, key, MR_CIPHER_KEY, id) == PSA_SUCCESS;
}

int mr_cipher_encrypt(const uint8_t *key, const uint8_t *nonce, uint8_t *datagram, uint32_t head, const uint8_t *message,
                      uint32_t length) {
  psa_key_id_t id;
  size_t written;
  if (!import_key(key, &id)) return 0;
  const psa_status_t status = psa_aead_encrypt(id, PSA_ALG_CHACHA20_POLY1305, nonce, MR_CIPHER_NONCE, datagram, head, message, length,
                                               datagram + head, length + MR_CIPHER_TAG, &written);
  psa_destroy_key(id);
  return status == PSA_SUCCESS;
}

int mr_cipher_decrypt(const uint8_t *key, const uint8_t *nonce, uint8_t *datagram, uint32_t head, uint32_t length) {
  psa_key_id_t id;
  size_t written;
  if (!import_key(key, &id)) return 0;
  const psa_status_t status = psa_aead_decrypt(id, PSA_ALG_CHACHA20_POLY1305, nonce, MR_CIPHER_NONCE, datagram, head, datagram + head,
                                               length + MR_CIPHER_TAG, datagram + head, length, &written);
  psa_destroy_key(id);
  return status == PSA_SUCCESS;
}

int mr_cipher_hash(const uint8_t *bytes, uint32_t length, uint8_t hash[MR_CIPHER_HASH]) {
  size_t written;
  return psa_crypto_init() == PSA_SUCCESS &&
         psa_hash_compute(PSA_ALG_SHA_256, bytes, length, hash, MR_CIPHER_HASH, &written) == PSA_SUCCESS;
}

#else
#include <mbedtls/chachapoly.h>
#include <mbedtls/sha256.h>

int mr_cipher_encrypt(const uint8_t *key, const uint8_t *nonce, uint8_t *datagram, uint32_t head, const uint8_t *message,
                      uint32_t length) {
  mbedtls_chachapoly_context cipher;
  uint8_t *body = datagram + head;
  mbedtls_chachapoly_init(&cipher);
  const int is_done = mbedtls_chachapoly_setkey(&cipher, key) == 0 &&
                      mbedtls_chachapoly_encrypt_and_tag(&cipher, length, nonce, datagram, head, message, body, body + length) == 0;
  mbedtls_chachapoly_free(&cipher);
  return is_done;
}

int mr_cipher_decrypt(const uint8_t *key, const uint8_t *nonce, uint8_t *datagram, uint32_t head, uint32_t length) {
  mbedtls_chachapoly_context cipher;
  uint8_t *body = datagram + head;
  mbedtls_chachapoly_init(&cipher);
  const int is_done = mbedtls_chachapoly_setkey(&cipher, key) == 0 &&
                      mbedtls_chachapoly_auth_decrypt(&cipher, length, nonce, datagram, head, body + length, body, body) == 0;
  mbedtls_chachapoly_free(&cipher);
  return is_done;
}

int mr_cipher_hash(const uint8_t *bytes, uint32_t length, uint8_t hash[MR_CIPHER_HASH]) {
  return mbedtls_sha256(bytes, length, hash, 0) == 0;
}

#endif
