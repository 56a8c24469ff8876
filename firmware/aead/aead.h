/*
 * AEAD for datagrams: encrypted, authenticated, and safe from replay, the same as those of the TypeScript hosts.
 * host/transport/udp/aead/format.ts has the format. Portable C99 on mbedTLS; nothing is allocated.
 *
 * Two nodes agree on a session before messages go over it. Its keys depend on a random number of either side, so nothing
 * recorded earlier fits it. That holds after a restart too, and nothing has to be written to flash for it.
 *
 *   mr_aead_begin   once, with the cluster's keys and a seed
 *   mr_aead_wrap    makes the datagram of a message, if there is a session with its receiver
 *   mr_aead_open    takes a datagram
 *   mr_aead_handshake     requests the sessions that are missing; to be called on every tick
 */
#ifndef MR_AEAD_H
#define MR_AEAD_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The bytes that encryption adds to a message. */
#define MR_AEAD_BYTES 36u
/* A question for a session, or the agreement to one. */
#define MR_AEAD_HANDSHAKE 68u

#define MR_AEAD_KEY 32u
#define MR_AEAD_RANDOM 16u
/* Keys of a cluster: the second one is for the time in which it gets another. */
#define MR_AEAD_KEYS 2u
/* Bytes of a text with the most keys and some space. */
#define MR_AEAD_KEYS_TEXT 160u
/* Nodes that there are sessions with: a board's plan has four others, and there may be one that leaves or joins. */
#ifndef MR_AEAD_PEERS
#define MR_AEAD_PEERS 6u
#endif
/* With each: one in use, one that replaces it, and one that both sides began at once. */
#define MR_AEAD_SESSIONS 3u

typedef struct mr_aead_key {
  /* By which others know which key is meant. */
  uint32_t id;
  uint8_t bytes[MR_AEAD_KEY];
} mr_aead_key;

/* A session is agreed on first, and proven once it is certain that the other side is there now. */
enum { MR_AEAD_FREE, MR_AEAD_AGREED, MR_AEAD_PROVEN };

typedef struct mr_aead_session {
  uint32_t id;
  uint16_t state;
  /* Higher than that of the peer's older sessions. */
  uint16_t age;
  uint8_t sends_with[MR_AEAD_KEY];
  uint8_t receives_with[MR_AEAD_KEY];
  /* Numbers of the last message sent and of the newest one received. Bit i of `seen`: number `newest` - i has come. */
  uint64_t sent;
  uint64_t newest;
  uint64_t seen;
} mr_aead_session;

typedef struct mr_aead_peer {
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
  uint8_t challenge[MR_AEAD_RANDOM];
  /* The last agreement: a repeated request gets the same response. */
  uint8_t agreed_challenge[MR_AEAD_RANDOM];
  uint8_t agreed[MR_AEAD_RANDOM];
  mr_aead_session sessions[MR_AEAD_SESSIONS];
} mr_aead_peer;

/* RAM: 6 * 368 bytes for the peers and 136: 2.3 KiB. Its fields are its own. */
typedef struct mr_aead {
  uint32_t id;
  uint32_t key_count;
  uint64_t cluster;
  mr_aead_key keys[MR_AEAD_KEYS];
  uint8_t seed[MR_AEAD_KEY];
  uint64_t drawn;
  uint32_t uses;
  mr_aead_peer peers[MR_AEAD_PEERS];
} mr_aead;

/* The result of opening a datagram. */
typedef enum mr_aead_result {
  /* A message, in the datagram's buffer. */
  MR_AEAD_MESSAGE,
  /* Nothing for the node, but maybe a reply. */
  MR_AEAD_SPOKEN,
  /* Of a session that this node does not have: a new one may be requested from its source (mr_aead_want). */
  MR_AEAD_UNKNOWN,
  /* Not with a key of this cluster, forged, damaged, or repeated. */
  MR_AEAD_REFUSED
} mr_aead_result;

/* What a datagram proves about its sender. */
typedef enum mr_aead_proof {
  MR_AEAD_NO_PROOF,
  /* It has sent the datagram, which arrives for the first time, but maybe through an attacker. */
  MR_AEAD_AUTHENTIC,
  /* It has responded to this node's latest challenge. */
  MR_AEAD_ROUND_TRIP
} mr_aead_proof;

typedef struct mr_aead_opened {
  uint32_t from;
  mr_aead_proof proof;
  /* ROUND_TRIP: when the challenge was last sent. */
  uint64_t challenged_at;
  const uint8_t *message;
  uint32_t length;
  /* To be sent back the way the datagram came; 0 bytes if there is no reply. */
  uint32_t reply_length;
  uint8_t reply[MR_AEAD_HANDSHAKE];
} mr_aead_opened;

/*
 * Begins for node `id` of a cluster. `keys` has one key of 64 hexadecimal digits, or two with white space between them: the
 * first is used to begin, both are accepted. `seed` must be unpredictable, and another one at each start. Returns NULL, or what
 * is wrong with the keys.
 */
const char *mr_aead_begin(mr_aead *aead, uint32_t id, uint64_t cluster, const char *keys, const uint8_t seed[MR_AEAD_KEY]);

/* Returns NULL, or what mr_aead_begin would find wrong with the keys. */
const char *mr_aead_check_keys(const char *keys);

/* Whether a datagram is a sealed one, by its first bytes. */
int mr_aead_is_sealed(const uint8_t *datagram, uint32_t length);

/* Whether messages to a node leave sealed. */
int mr_aead_has_session(const mr_aead *aead, uint32_t peer);

/* Has a session requested, unless a request is open. */
void mr_aead_want(mr_aead *aead, uint32_t peer);

/* Makes the next question that is due. Returns which node it is for; 0 if none is due. */
uint32_t mr_aead_handshake(mr_aead *aead, uint64_t now, uint8_t into[MR_AEAD_HANDSHAKE]);

/* Makes a question for a session now, for a peer that may have another address. Returns its length, or 0. */
uint32_t mr_aead_challenge(mr_aead *aead, uint32_t peer, uint64_t now, uint8_t into[MR_AEAD_HANDSHAKE]);

/* Makes the datagram of a message; `into` must not overlap it. Returns its length; 0 if it does not fit, or if there is no
 * session yet: then one is wanted, and the message is lost, as datagrams may be. */
uint32_t mr_aead_wrap(mr_aead *aead, uint32_t to, const uint8_t *message, uint32_t length, uint8_t *into,
                      uint32_t capacity);

/* Takes a sealed datagram, and decrypts it in place. */
mr_aead_result mr_aead_open(mr_aead *aead, uint8_t *datagram, uint32_t length, mr_aead_opened *opened);

#ifdef __cplusplus
}
#endif

#endif
