/* Keys of sealed datagrams, and their derivation by HMAC-SHA-256. Functions of type int return whether they succeeded:
 * a chip's hash unit may fail. */
#ifndef MR_SEAL_KEYS_H
#define MR_SEAL_KEYS_H

#include "seal.h"

#define SEAL_HASH 32u
/* Bytes that may be signed at once: the longest are those of a session, 65. */
#define SEAL_MAX_SIGNED 72u

/* Two nodes' agreement: the key, the initiator, the other node, and the random numbers of both. */
typedef struct seal_agreement {
  const mr_seal_key *key;
  uint32_t initiator;
  uint32_t other;
  const uint8_t *challenge;
  const uint8_t *agreed;
} seal_agreement;

/* Reads the text of mr_seal_begin. Returns NULL, or what is wrong. */
const char *mr_seal_read_keys(mr_seal *seal, const char *given);

/* NULL if this node does not have it. */
const mr_seal_key *mr_seal_find_key(const mr_seal *seal, uint32_t id);

/* HMAC-SHA-256 (RFC 2104) of at most SEAL_MAX_SIGNED bytes. */
int mr_seal_hmac(const uint8_t key[MR_SEAL_KEY], const void *bytes, uint32_t length, uint8_t hash[SEAL_HASH]);

/* Draws a random number that was never drawn before (seal_random.c). */
int mr_seal_draw(mr_seal *seal, uint8_t into[MR_SEAL_RANDOM]);

/* Makes a handshake's tag, of 16 bytes. */
int mr_seal_sign_handshake(const mr_seal *seal, const mr_seal_key *key, const uint8_t *bytes, uint32_t length, uint8_t *tag);

/* Makes the keys with which either side sends, and the session's number. */
int mr_seal_make_session(const mr_seal *seal, const seal_agreement *agreement, uint8_t initiator[MR_SEAL_KEY],
                         uint8_t other[MR_SEAL_KEY], uint32_t *id);

#endif
