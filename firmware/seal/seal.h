/*
 * AEAD for datagrams: encrypted, authenticated, and safe from replay, the same as those of the TypeScript hosts.
 * host/transport/udp/aead/format.ts has the format. Portable C99 on mbedTLS; nothing is allocated.
 *
 * Two nodes agree on a session before messages go over it. Its keys depend on a random number of either side, so nothing
 * recorded earlier fits it. That holds after a restart too, and nothing has to be written to flash for it.
 *
 *   mr_seal_begin   once, with the cluster's keys and a seed
 *   mr_seal_wrap    makes the datagram of a message, if there is a session with its receiver
 *   mr_seal_open    takes a datagram
 *   mr_seal_handshake     requests the sessions that are missing; to be called on every tick
 */
#ifndef MR_SEAL_H
#define MR_SEAL_H

#include <stdint.h>

/* The bytes that encryption adds to a message. */
#define MR_SEAL_BYTES 36u
/* A question for a session, or the agreement to one. */
#define MR_SEAL_HANDSHAKE 68u

#define MR_SEAL_KEY 32u
#define MR_SEAL_RANDOM 16u
/* Keys of a cluster: the second one is for the time in which it gets another. */
#define MR_SEAL_KEYS 2u
/* Bytes of a text with the most keys and some space. */
#define MR_SEAL_KEYS_TEXT 160u
/* Nodes that there are sessions with: a board's plan has four others, and there may be one that leaves or joins. */
#ifndef MR_SEAL_PEERS
#define MR_SEAL_PEERS 6u
#endif
/* With each: one in use, one that replaces it, and one that both sides began at once. */
#define MR_SEAL_SESSIONS 3u

typedef struct mr_seal_key {
  /* By which others know which key is meant. */
  uint32_t id;
  uint8_t bytes[MR_SEAL_KEY];
} mr_seal_key;

/* A session is agreed on first, and proven once it is certain that the other side is there now. */
enum { MR_SEAL_FREE, MR_SEAL_AGREED, MR_SEAL_PROVEN };

typedef struct mr_seal_session {
  uint32_t id;
  uint16_t state;
  /* Higher than that of the peer's older sessions. */
  uint16_t age;
  uint8_t sends_with[MR_SEAL_KEY];
  uint8_t receives_with[MR_SEAL_KEY];
  /* Numbers of the last message sent and of the newest one received. Bit i of `seen`: number `newest` - i has come. */
  uint64_t sent;
  uint64_t newest;
  uint64_t seen;
} mr_seal_session;

typedef struct mr_seal_peer {
  /* 0: not in use. */
  uint32_t id;
  /* Higher than that of peers that were not spoken with for longer. */
  uint32_t used;
  /* The session over which messages leave, counted from 1; 0 if there is none. */
  uint8_t current;
  /* Whether a session is to be requested, and whether a request is open. */
  uint8_t is_wanted;
  uint8_t is_requested;
  uint8_t requested_key;
  /* Requests since the last response: the keys are tried in rotation. */
  uint16_t attempts;
  uint16_t ages;
  uint64_t requested_since;
  uint64_t requested_at;
  uint8_t challenge[MR_SEAL_RANDOM];
  /* The last agreement: a repeated request gets the same response. */
  uint8_t agreed_challenge[MR_SEAL_RANDOM];
  uint8_t agreed[MR_SEAL_RANDOM];
  mr_seal_session sessions[MR_SEAL_SESSIONS];
} mr_seal_peer;

/* RAM: 6 * 368 bytes for the peers and 136: 2.3 KiB. Its fields are its own. */
typedef struct mr_seal {
  uint32_t id;
  uint32_t key_count;
  uint64_t cluster;
  mr_seal_key keys[MR_SEAL_KEYS];
  uint8_t seed[MR_SEAL_KEY];
  uint64_t drawn;
  uint32_t uses;
  mr_seal_peer peers[MR_SEAL_PEERS];
} mr_seal;

/* The result of opening a datagram. */
typedef enum mr_seal_result {
  /* A message, in the datagram's buffer. */
  MR_SEAL_MESSAGE,
  /* Nothing for the node, but maybe a reply. */
  MR_SEAL_SPOKEN,
  /* Of a session that this node does not have: a new one may be requested from its source (mr_seal_want). */
  MR_SEAL_UNKNOWN,
  /* Not with a key of this cluster, forged, damaged, or repeated. */
  MR_SEAL_REFUSED
} mr_seal_result;

typedef struct mr_seal_opened {
  uint32_t from;
  const uint8_t *message;
  uint32_t length;
  /* To be sent back the way the datagram came; 0 bytes if there is no reply. */
  uint32_t reply_length;
  uint8_t reply[MR_SEAL_HANDSHAKE];
} mr_seal_opened;

/*
 * Begins for node `id` of a cluster. `keys` has one key of 64 hexadecimal digits, or two with white space between them: the
 * first is used to begin, both are accepted. `seed` must be unpredictable, and another one at each start. Returns NULL, or what
 * is wrong with the keys.
 */
const char *mr_seal_begin(mr_seal *seal, uint32_t id, uint64_t cluster, const char *keys, const uint8_t seed[MR_SEAL_KEY]);

/* Returns NULL, or what mr_seal_begin would find wrong with the keys. */
const char *mr_seal_check_keys(const char *keys);

/* Whether a datagram is a sealed one, by its first bytes. */
int mr_seal_is_sealed(const uint8_t *datagram, uint32_t length);

/* Whether messages to a node leave sealed. */
int mr_seal_has_session(const mr_seal *seal, uint32_t peer);

/* Has a session requested, unless a request is open. */
void mr_seal_want(mr_seal *seal, uint32_t peer);

/* Makes the next question that is due. Returns which node it is for; 0 if none is due. */
uint32_t mr_seal_handshake(mr_seal *seal, uint64_t now, uint8_t into[MR_SEAL_HANDSHAKE]);

/* Makes the datagram of a message; `into` must not overlap it. Returns its length; 0 if it does not fit, or if there is no
 * session yet: then one is wanted, and the message is lost, as datagrams may be. */
uint32_t mr_seal_wrap(mr_seal *seal, uint32_t to, const uint8_t *message, uint32_t length, uint8_t *into,
                      uint32_t capacity);

/* Takes a sealed datagram, and decrypts it in place. */
mr_seal_result mr_seal_open(mr_seal *seal, uint8_t *datagram, uint32_t length, mr_seal_opened *opened);

#endif
