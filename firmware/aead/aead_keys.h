/* Keys of sealed datagrams, and their derivation by HMAC-SHA-256. Functions of type int return whether they succeeded:
 * a chip's hash unit may fail. */
#ifndef MR_AEAD_KEYS_H
#define MR_AEAD_KEYS_H

#include "aead.h"

#define AEAD_HASH 32u
/* Bytes that may be signed at once: the longest are those of a session, 65. */
#define AEAD_MAX_SIGNED 72u

/* Two nodes' agreement: the key, the initiator, the other node, and the random numbers of both. */
typedef struct aead_agreement {
  const mr_aead_key *key;
  uint32_t initiator;
  uint32_t other;
  const uint8_t *challenge;
  const uint8_t *agreed;
} aead_agreement;

/* Reads the text of mr_aead_begin. Returns NULL, or what is wrong. */
const char *mr_aead_read_keys(mr_aead *aead, const char *given);

/* NULL if this node does not have it. */
const mr_aead_key *mr_aead_find_key(const mr_aead *aead, uint32_t id);

/* HMAC-SHA-256 (RFC 2104) of at most AEAD_MAX_SIGNED bytes. */
int mr_aead_hmac(const uint8_t key[MR_AEAD_KEY], const void *bytes, uint32_t length, uint8_t hash[AEAD_HASH]);

/* Draws a random number that was never drawn before (aead_random.c). */
int mr_aead_draw(mr_aead *aead, uint8_t into[MR_AEAD_RANDOM]);

/* Makes a handshake's tag, of 16 bytes. */
int mr_aead_sign_handshake(const mr_aead *aead, const mr_aead_key *key, const uint8_t *bytes, uint32_t length, uint8_t *tag);

/* Makes the keys with which either side sends, and the session's number. */
int mr_aead_make_session(const mr_aead *aead, const aead_agreement *agreement, uint8_t initiator[MR_AEAD_KEY],
                         uint8_t other[MR_AEAD_KEY], uint32_t *id);

#endif
