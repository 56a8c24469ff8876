#include "seal.h"

#include <mbedtls/chachapoly.h>
#include <mbedtls/constant_time.h>
#include <string.h>

#include "bytes.h"
#include "seal_keys.h"

/* "MRS" and 1, read as a little-endian u32. */
#define MAGIC UINT32_C(0x0153524d)
enum { REQUEST = 1, AGREE = 2, MESSAGE = 3 };

/* Offsets of a handshake. */
enum { AT_KIND = 4, AT_KEY = 8, AT_SENDER = 12, AT_RECEIVER = 16, AT_CHALLENGE = 20, AT_AGREED = 36, AT_TAG = 52 };
/* Of a message. */
enum { AT_SESSION = 8, AT_NUMBER = 12, AT_MESSAGE = 20 };
#define TAG 16u
#define NONCE 12u

/* ms from one question for a session to the next. */
#define REQUEST_INTERVAL 100u
/* ms for which the challenge stays the same, so that a slow response still fits it; then the next key is tried. */
#define REQUEST_LIFETIME 1000u
/* Numbers that may be late by so much, less one. */
#define WINDOW 64u

const char *mr_seal_begin(mr_seal *seal, uint32_t id, uint64_t cluster, const char *keys,
                          const uint8_t seed[MR_SEAL_KEY]) {
  memset(seal, 0, sizeof *seal);
  seal->id = id;
  seal->cluster = cluster;
  memcpy(seal->seed, seed, sizeof seal->seed);
  return mr_seal_read_keys(seal, keys);
}

const char *mr_seal_check_keys(const char *keys) {
  mr_seal unused = {.key_count = 0};
  return mr_seal_read_keys(&unused, keys);
}

int mr_seal_is_sealed(const uint8_t *datagram, uint32_t length) {
  return length >= MR_SEAL_BYTES && mr_get_u32(datagram) == MAGIC;
}

static mr_seal_peer *find_peer(const mr_seal *seal, uint32_t id) {
  for (uint32_t i = 0; i < MR_SEAL_PEERS; i++) {
    if (seal->peers[i].id == id) return (mr_seal_peer *)&seal->peers[i];
  }
  return NULL;
}

/* A node's slot, or a new one for it. The peer that was idle for longest is evicted. */
static mr_seal_peer *peer_of(mr_seal *seal, uint32_t id) {
  mr_seal_peer *found = find_peer(seal, id);
  if (found != NULL) return found;
  found = &seal->peers[0];
  for (uint32_t i = 1; i < MR_SEAL_PEERS; i++) {
    if (seal->peers[i].used < found->used) found = &seal->peers[i];
  }
  memset(found, 0, sizeof *found);
  found->id = id;
  found->used = ++seal->uses;
  return found;
}

int mr_seal_has_session(const mr_seal *seal, uint32_t peer) {
  const mr_seal_peer *found = find_peer(seal, peer);
  return found != NULL && found->current != 0;
}

void mr_seal_want(mr_seal *seal, uint32_t peer) {
  if (peer != 0 && peer != seal->id) peer_of(seal, peer)->is_wanted = 1;
}

/* Makes a handshake. Returns its length, or 0. */
static uint32_t put_handshake(const mr_seal *seal, uint32_t kind, const mr_seal_key *key, uint32_t to,
                              const uint8_t challenge[MR_SEAL_RANDOM], const uint8_t agreed[MR_SEAL_RANDOM], uint8_t *into) {
  mr_put_u32(into, MAGIC);
  mr_put_u32(into + AT_KIND, kind);
  mr_put_u32(into + AT_KEY, key->id);
  mr_put_u32(into + AT_SENDER, seal->id);
  mr_put_u32(into + AT_RECEIVER, to);
  memcpy(into + AT_CHALLENGE, challenge, MR_SEAL_RANDOM);
  memcpy(into + AT_AGREED, agreed, MR_SEAL_RANDOM);
  return mr_seal_sign_handshake(seal, key, into, AT_TAG, into + AT_TAG) ? MR_SEAL_HANDSHAKE : 0;
}

/* Makes the question to a node, with a new random number if the last one has had its time. */
static uint32_t request_session(mr_seal *seal, mr_seal_peer *peer, uint64_t now, uint8_t *into) {
  static const uint8_t nothing[MR_SEAL_RANDOM];
  if (!peer->is_requested || now - peer->requested_since >= REQUEST_LIFETIME) {
    if (!mr_seal_draw(seal, peer->challenge)) return 0;
    peer->requested_key = (uint8_t)(peer->attempts++ % seal->key_count);
    peer->requested_since = now;
    peer->is_requested = 1;
  }
  peer->requested_at = now;
  peer->is_wanted = 0;
  return put_handshake(seal, REQUEST, &seal->keys[peer->requested_key], peer->id, peer->challenge, nothing, into);
}

uint32_t mr_seal_handshake(mr_seal *seal, uint64_t now, uint8_t into[MR_SEAL_HANDSHAKE]) {
  for (uint32_t i = 0; i < MR_SEAL_PEERS; i++) {
    mr_seal_peer *peer = &seal->peers[i];
    if (!peer->is_wanted || (peer->is_requested && now - peer->requested_at < REQUEST_INTERVAL)) continue;
    if (request_session(seal, peer, now, into) > 0) return peer->id;
  }
  return 0;
}

/*
 * A slot for a session with a peer: that of the oldest one which is not in use. At most one is not proven, so that
 * questions which were recorded drive out no session that is.
 */
static mr_seal_session *session_for(mr_seal_peer *peer, int state) {
  mr_seal_session *oldest = NULL;
  for (uint32_t i = 0; i < MR_SEAL_SESSIONS; i++) {
    mr_seal_session *session = &peer->sessions[i];
    if (state == MR_SEAL_AGREED && session->state == MR_SEAL_AGREED) return session;
    if (i + 1u == peer->current) continue;
    const int is_better = oldest == NULL || session->state == MR_SEAL_FREE ||
                          (oldest->state != MR_SEAL_FREE && (uint16_t)(peer->ages - session->age) >
                                                                (uint16_t)(peer->ages - oldest->age));
    if (is_better) oldest = session;
  }
  return oldest;
}

/* Takes a session's keys into a slot of its own. Returns NULL if they cannot be made. */
static mr_seal_session *add_session(const mr_seal *seal, mr_seal_peer *peer, int state, const seal_agreement *agreement) {
  mr_seal_session made;
  memset(&made, 0, sizeof made);
  const int is_initiator = agreement->initiator == seal->id;
  uint8_t *initiator = is_initiator ? made.sends_with : made.receives_with;
  uint8_t *other = is_initiator ? made.receives_with : made.sends_with;
  if (!mr_seal_make_session(seal, agreement, initiator, other, &made.id)) return NULL;
  mr_seal_session *slot = session_for(peer, state);
  made.state = (uint16_t)state;
  made.age = ++peer->ages;
  *slot = made;
  return slot;
}

/* Messages leave over this session from now on. */
static void begin(mr_seal *seal, mr_seal_peer *peer, mr_seal_session *session) {
  session->state = MR_SEAL_PROVEN;
  peer->current = (uint8_t)(session - peer->sessions + 1);
  peer->used = ++seal->uses;
}

static uint32_t wrap(mr_seal_session *session, const uint8_t *message, uint32_t length, uint8_t *into) {
  uint8_t nonce[NONCE] = {0};
  mbedtls_chachapoly_context cipher;
  mr_put_u32(into, MAGIC);
  mr_put_u32(into + AT_KIND, MESSAGE);
  mr_put_u32(into + AT_SESSION, session->id);
  mr_put_u64(into + AT_NUMBER, ++session->sent);
  memcpy(nonce + 4, into + AT_NUMBER, 8);
  mbedtls_chachapoly_init(&cipher);
  int failed = mbedtls_chachapoly_setkey(&cipher, session->sends_with);
  if (failed == 0) {
    failed = mbedtls_chachapoly_encrypt_and_tag(&cipher, length, nonce, into, AT_MESSAGE, message, into + AT_MESSAGE,
                                                into + AT_MESSAGE + length);
  }
  mbedtls_chachapoly_free(&cipher);
  return failed == 0 ? length + MR_SEAL_BYTES : 0;
}

uint32_t mr_seal_wrap(mr_seal *seal, uint32_t to, const uint8_t *message, uint32_t length, uint8_t *into,
                      uint32_t capacity) {
  mr_seal_peer *peer = find_peer(seal, to);
  if (capacity < MR_SEAL_BYTES || length > capacity - MR_SEAL_BYTES) return 0;
  if (peer == NULL || peer->current == 0) {
    mr_seal_want(seal, to);
    return 0;
  }
  peer->used = ++seal->uses;
  return wrap(&peer->sessions[peer->current - 1], message, length, into);
}

/* A peer requests a session. */
static mr_seal_result agree(mr_seal *seal, const mr_seal_key *key, const uint8_t *datagram, mr_seal_opened *opened) {
  const uint8_t *challenge = datagram + AT_CHALLENGE;
  mr_seal_peer *peer = peer_of(seal, opened->from);
  const int is_known = peer->ages > 0 && memcmp(peer->agreed_challenge, challenge, MR_SEAL_RANDOM) == 0;
  if (!is_known) {
    uint8_t agreed[MR_SEAL_RANDOM];
    if (!mr_seal_draw(seal, agreed)) return MR_SEAL_REFUSED;
    const seal_agreement agreement = {key, opened->from, seal->id, challenge, agreed};
    if (add_session(seal, peer, MR_SEAL_AGREED, &agreement) == NULL) return MR_SEAL_REFUSED;
    memcpy(peer->agreed_challenge, challenge, MR_SEAL_RANDOM);
    memcpy(peer->agreed, agreed, MR_SEAL_RANDOM);
  }
  opened->reply_length = put_handshake(seal, AGREE, key, opened->from, challenge, peer->agreed, opened->reply);
  return MR_SEAL_SPOKEN;
}

/* A peer agrees to this node's request. An empty message proves the session to it. */
static mr_seal_result take_agreement(mr_seal *seal, const mr_seal_key *key, const uint8_t *datagram,
                                     mr_seal_opened *opened) {
  mr_seal_peer *peer = find_peer(seal, opened->from);
  if (peer == NULL || !peer->is_requested || memcmp(peer->challenge, datagram + AT_CHALLENGE, MR_SEAL_RANDOM) != 0) {
    return MR_SEAL_REFUSED;
  }
  const seal_agreement agreement = {key, seal->id, opened->from, datagram + AT_CHALLENGE, datagram + AT_AGREED};
  mr_seal_session *session = add_session(seal, peer, MR_SEAL_PROVEN, &agreement);
  if (session == NULL) return MR_SEAL_REFUSED;
  peer->is_requested = 0;
  peer->is_wanted = 0;
  peer->attempts = 0;
  begin(seal, peer, session);
  opened->reply_length = wrap(session, opened->reply, 0, opened->reply);
  return MR_SEAL_SPOKEN;
}

static mr_seal_result open_handshake(mr_seal *seal, const uint8_t *datagram, uint32_t length, mr_seal_opened *opened) {
  const uint32_t kind = mr_get_u32(datagram + AT_KIND);
  uint8_t tag[TAG];
  if (length != MR_SEAL_HANDSHAKE || (kind != REQUEST && kind != AGREE)) return MR_SEAL_REFUSED;
  const mr_seal_key *key = mr_seal_find_key(seal, mr_get_u32(datagram + AT_KEY));
  if (key == NULL || !mr_seal_sign_handshake(seal, key, datagram, AT_TAG, tag) ||
      mbedtls_ct_memcmp(tag, datagram + AT_TAG, TAG) != 0) {
    return MR_SEAL_REFUSED;
  }
  opened->from = mr_get_u32(datagram + AT_SENDER);
  if (mr_get_u32(datagram + AT_RECEIVER) != seal->id || opened->from == seal->id || opened->from == 0) {
    return MR_SEAL_REFUSED;
  }
  return kind == REQUEST ? agree(seal, key, datagram, opened) : take_agreement(seal, key, datagram, opened);
}

/* The session of this number, and whose it is. */
static mr_seal_session *find_session(mr_seal *seal, uint32_t id, mr_seal_peer **peer) {
  for (uint32_t i = 0; i < MR_SEAL_PEERS * MR_SEAL_SESSIONS; i++) {
    *peer = &seal->peers[i / MR_SEAL_SESSIONS];
    mr_seal_session *session = &(*peer)->sessions[i % MR_SEAL_SESSIONS];
    if (session->state != MR_SEAL_FREE && session->id == id) return session;
  }
  return NULL;
}

/* Whether a number can be new; nothing is noted, as it may be forged. */
static int may_be_new(const mr_seal_session *session, uint64_t number) {
  if (number > session->newest) return 1;
  const uint64_t behind = session->newest - number;
  return number > 0 && behind < WINDOW && (session->seen >> behind & 1u) == 0;
}

static void note(mr_seal_session *session, uint64_t number) {
  if (number > session->newest) {
    const uint64_t ahead = number - session->newest;
    session->seen = ahead < WINDOW ? session->seen << ahead : 0;
    session->newest = number;
  }
  session->seen |= UINT64_C(1) << (session->newest - number);
}

static mr_seal_result open_message(mr_seal *seal, uint8_t *datagram, uint32_t length, mr_seal_opened *opened) {
  mr_seal_peer *peer;
  uint8_t nonce[NONCE] = {0};
  mbedtls_chachapoly_context cipher;
  uint8_t *message = datagram + AT_MESSAGE;
  const uint64_t number = mr_get_u64(datagram + AT_NUMBER);
  mr_seal_session *session = find_session(seal, mr_get_u32(datagram + AT_SESSION), &peer);
  if (session == NULL) return MR_SEAL_UNKNOWN;
  if (!may_be_new(session, number)) return MR_SEAL_REFUSED;
  opened->length = length - MR_SEAL_BYTES;
  memcpy(nonce + 4, datagram + AT_NUMBER, 8);
  mbedtls_chachapoly_init(&cipher);
  int failed = mbedtls_chachapoly_setkey(&cipher, session->receives_with);
  if (failed == 0) {
    failed = mbedtls_chachapoly_auth_decrypt(&cipher, opened->length, nonce, datagram, AT_MESSAGE,
                                             message + opened->length, message, message);
  }
  mbedtls_chachapoly_free(&cipher);
  if (failed != 0) return MR_SEAL_REFUSED;
  note(session, number);
  /* The first message proves that the other side is there now: what was recorded earlier fits no session. */
  if (session->state == MR_SEAL_AGREED) begin(seal, peer, session);
  opened->from = peer->id;
  opened->message = message;
  return opened->length == 0 ? MR_SEAL_SPOKEN : MR_SEAL_MESSAGE;
}

mr_seal_result mr_seal_open(mr_seal *seal, uint8_t *datagram, uint32_t length, mr_seal_opened *opened) {
  opened->reply_length = 0;
  if (!mr_seal_is_sealed(datagram, length)) return MR_SEAL_REFUSED;
  if (mr_get_u32(datagram + AT_KIND) == MESSAGE) return open_message(seal, datagram, length, opened);
  return open_handshake(seal, datagram, length, opened);
}
