#include "aead_keys.h"

#include <stddef.h>
#include <string.h>

#include "bytes.h"
#include "cipher.h"

#define BLOCK 64u
#define TAG 16u

/* The text that is signed. */
typedef struct text {
  uint32_t length;
  uint8_t bytes[AEAD_MAX_SIGNED];
} text;

static void add(text *into, const void *bytes, uint32_t length) {
  memcpy(into->bytes + into->length, bytes, length);
  into->length += length;
}

static void add_u32(text *into, uint32_t value) {
  mr_put_u32(into->bytes + into->length, value);
  into->length += 4;
}

/* A label, and the cluster. */
static void begin(text *into, const char *label, uint64_t cluster) {
  into->length = 0;
  add(into, label, (uint32_t)strlen(label));
  add_u32(into, (uint32_t)cluster);
  add_u32(into, (uint32_t)(cluster >> 32));
}

int mr_aead_hmac(const uint8_t key[MR_AEAD_KEY], const void *bytes, uint32_t length, uint8_t hash[AEAD_HASH]) {
  uint8_t inner[BLOCK + AEAD_MAX_SIGNED];
  uint8_t outer[BLOCK + AEAD_HASH];
  if (length > AEAD_MAX_SIGNED) return 0;
  for (uint32_t i = 0; i < BLOCK; i++) {
    const uint8_t byte = i < MR_AEAD_KEY ? key[i] : 0;
    inner[i] = byte ^ 0x36;
    outer[i] = byte ^ 0x5c;
  }
  memcpy(inner + BLOCK, bytes, length);
  return mr_cipher_hash(inner, BLOCK + length, outer + BLOCK) && mr_cipher_hash(outer, sizeof outer, hash);
}

/* The value of a hexadecimal digit; 16 if it is none. */
static uint8_t digit(char character) {
  if (character >= '0' && character <= '9') return (uint8_t)(character - '0');
  if (character >= 'a' && character <= 'f') return (uint8_t)(character - 'a' + 10);
  if (character >= 'A' && character <= 'F') return (uint8_t)(character - 'A' + 10);
  return 16;
}

/* Reads a key of exactly 64 digits. */
static int read_key(const char *word, size_t length, mr_aead_key *key) {
  text named = {0, {0}};
  uint8_t hash[AEAD_HASH];
  if (length != 2u * MR_AEAD_KEY) return 0;
  for (uint32_t i = 0; i < MR_AEAD_KEY; i++) {
    const uint8_t high = digit(word[2 * i]), low = digit(word[2 * i + 1]);
    if (high > 15 || low > 15) return 0;
    key->bytes[i] = (uint8_t)(high << 4 | low);
  }
  add(&named, "metalraft key", 13);
  add(&named, key->bytes, MR_AEAD_KEY);
  if (!mr_cipher_hash(named.bytes, named.length, hash)) return 0;
  key->id = mr_get_u32(hash);
  return 1;
}

const char *mr_aead_read_keys(mr_aead *aead, const char *given) {
  static const char space[] = " \t\r\n";
  for (const char *word = given + strspn(given, space); *word != '\0';) {
    const size_t length = strcspn(word, space);
    if (aead->key_count == MR_AEAD_KEYS) return "there are more than two keys";
    if (!read_key(word, length, &aead->keys[aead->key_count])) return "a key has 64 hexadecimal digits";
    aead->key_count++;
    word += length;
    word += strspn(word, space);
  }
  return aead->key_count == 0 ? "there is no key" : NULL;
}

const mr_aead_key *mr_aead_find_key(const mr_aead *aead, uint32_t id) {
  for (uint32_t i = 0; i < aead->key_count; i++) {
    if (aead->keys[i].id == id) return &aead->keys[i];
  }
  return NULL;
}

int mr_aead_sign_handshake(const mr_aead *aead, const mr_aead_key *key, const uint8_t *bytes, uint32_t length,
                           uint8_t *tag) {
  text named;
  uint8_t secret[AEAD_HASH], hash[AEAD_HASH];
  begin(&named, "metalraft handshake", aead->cluster);
  if (!mr_aead_hmac(key->bytes, named.bytes, named.length, secret) || !mr_aead_hmac(secret, bytes, length, hash)) return 0;
  memcpy(tag, hash, TAG);
  return 1;
}

int mr_aead_make_session(const mr_aead *aead, const aead_agreement *agreement, uint8_t initiator[MR_AEAD_KEY],
                         uint8_t other[MR_AEAD_KEY], uint32_t *id) {
  static const uint8_t labels[] = {1, 2, 3};
  text agreed;
  uint8_t secret[AEAD_HASH], hash[AEAD_HASH];
  begin(&agreed, "metalraft session", aead->cluster);
  add_u32(&agreed, agreement->initiator);
  add_u32(&agreed, agreement->other);
  add(&agreed, agreement->challenge, MR_AEAD_RANDOM);
  add(&agreed, agreement->agreed, MR_AEAD_RANDOM);
  if (!mr_aead_hmac(agreement->key->bytes, agreed.bytes, agreed.length, secret) ||
      !mr_aead_hmac(secret, &labels[0], 1, initiator) || !mr_aead_hmac(secret, &labels[1], 1, other) ||
      !mr_aead_hmac(secret, &labels[2], 1, hash)) {
    return 0;
  }
  *id = mr_get_u32(hash);
  return 1;
}
