#include "aead.h"

#include <mbedtls/constant_time.h>
#include <string.h>

#include "bytes.h"
#include "aead_keys.h"
#include "cipher.h"

/* "MRS" and 1, read as a little-endian u32. */
#define MAGIC UINT32_C(0x0153524d)
enum { REQUEST = 1, AGREE = 2, MESSAGE = 3 };

/* Offsets of a handshake. */
enum { AT_KIND = 4, AT_KEY = 8, AT_SENDER = 12, AT_RECEIVER = 16, AT_CHALLENGE = 20, AT_AGREED = 36, AT_TAG = 52 };
/* Of a message. */
enum { AT_SESSION = 8, AT_NUMBER = 12, AT_MESSAGE = 20 };
#define TAG 16u

/* ms from one question for a session to the next. */
#define REQUEST_INTERVAL 100u
/* ms for which the challenge stays the same, so that a slow response still fits it; then the next key is tried. */
#define REQUEST_LIFETIME 1000u
/* Numbers that may be late by so much, less one. */
#define WINDOW 64u

const char *mr_aead_begin(mr_aead *aead, uint32_t id, uint64_t cluster, const char *keys,
                          const uint8_t seed[MR_AEAD_KEY]) {
  memset(aead, 0, sizeof *aead);
  aead->id = id;
  aead->cluster = cluster;
  memcpy(aead->seed, seed, sizeof aead->seed);
  return mr_aead_read_keys(aead, keys);
}

const char *mr_aead_check_keys(const char *keys) {
  mr_aead unused = {.key_count = 0};
  return mr_aead_read_keys(&unused, keys);
}

int mr_aead_is_sealed(const uint8_t *datagram, uint32_t length) {
  return length >= MR_AEAD_BYTES && mr_get_u32(datagram) == MAGIC;
}

static mr_aead_peer *find_peer(const mr_aead *aead, uint32_t id) {
  for (uint32_t i = 0; i < MR_AEAD_PEERS; i++) {
    if (aead->peers[i].id == id) return (mr_aead_peer *)&aead->peers[i];
  }
  return NULL;
}

/* A node's slot, or a new one for it. The peer that was idle for longest is evicted. */
static mr_aead_peer *peer_of(mr_aead *aead, uint32_t id) {
  mr_aead_peer *found = find_peer(aead, id);
  if (found != NULL) return found;
  found = &aead->peers[0];
  for (uint32_t i = 1; i < MR_AEAD_PEERS && found->id != 0; i++) {
    /* The count of uses wraps around after some years. */
    if (aead->peers[i].id == 0 || aead->uses - aead->peers[i].used > aead->uses - found->used) found = &aead->peers[i];
  }
  memset(found, 0, sizeof *found);
  found->id = id;
  found->used = ++aead->uses;
  return found;
}

int mr_aead_has_session(const mr_aead *aead, uint32_t peer) {
  const mr_aead_peer *found = find_peer(aead, peer);
  return found != NULL && found->current != 0;
}

void mr_aead_want(mr_aead *aead, uint32_t peer) {
  if (peer != 0 && peer != aead->id) peer_of(aead, peer)->is_wanted = 1;
}

/* Makes a handshake. Returns its length, or 0. */
static uint32_t put_handshake(const mr_aead *aead, uint32_t kind, const mr_aead_key *key, uint32_t to,
                              const uint8_t challenge[MR_AEAD_RANDOM], const uint8_t agreed[MR_AEAD_RANDOM], uint8_t *into) {
  mr_put_u32(into, MAGIC);
  mr_put_u32(into + AT_KIND, kind);
  mr_put_u32(into + AT_KEY, key->id);
  mr_put_u32(into + AT_SENDER, aead->id);
  mr_put_u32(into + AT_RECEIVER, to);
  memcpy(into + AT_CHALLENGE, challenge, MR_AEAD_RANDOM);
  memcpy(into + AT_AGREED, agreed, MR_AEAD_RANDOM);
  return mr_aead_sign_handshake(aead, key, into, AT_TAG, into + AT_TAG) ? MR_AEAD_HANDSHAKE : 0;
}

/* Makes the question to a node, with a new random number if the last one has had its time. */
static uint32_t request_session(mr_aead *aead, mr_aead_peer *peer, uint64_t now, uint8_t *into) {
  static const uint8_t nothing[MR_AEAD_RANDOM];
  if (!peer->is_requested || now - peer->requested_since >= REQUEST_LIFETIME) {
    if (!mr_aead_draw(aead, peer->challenge)) return 0;
    peer->requested_key = (uint8_t)(peer->attempts++ % aead->key_count);
    peer->requested_since = now;
    peer->is_requested = 1;
  }
  peer->requested_at = now;
  peer->is_wanted = 0;
  return put_handshake(aead, REQUEST, &aead->keys[peer->requested_key], peer->id, peer->challenge, nothing, into);
}

uint32_t mr_aead_handshake(mr_aead *aead, uint64_t now, uint8_t into[MR_AEAD_HANDSHAKE]) {
  for (uint32_t i = 0; i < MR_AEAD_PEERS; i++) {
    mr_aead_peer *peer = &aead->peers[i];
    if (!peer->is_wanted || (peer->is_requested && now - peer->requested_at < REQUEST_INTERVAL)) continue;
    if (request_session(aead, peer, now, into) > 0) return peer->id;
  }
  return 0;
}

uint32_t mr_aead_challenge(mr_aead *aead, uint32_t peer, uint64_t now, uint8_t into[MR_AEAD_HANDSHAKE]) {
  mr_aead_peer *found = peer_of(aead, peer);
  const uint8_t is_wanted = found->is_wanted;
  const uint32_t length = request_session(aead, found, now, into);
  /* The question to its known address stays due. */
  found->is_wanted = is_wanted;
  return length;
}

/*
 * A slot for a session with a peer: that of the oldest one which is not in use. At most one is not proven, so that
 * questions which were recorded drive out no session that is.
 */
static mr_aead_session *session_for(mr_aead_peer *peer, int state) {
  mr_aead_session *oldest = NULL;
  for (uint32_t i = 0; i < MR_AEAD_SESSIONS; i++) {
    mr_aead_session *session = &peer->sessions[i];
    if (state == MR_AEAD_AGREED && session->state == MR_AEAD_AGREED) return session;
    if (i + 1u == peer->current) continue;
    const int is_better = oldest == NULL || session->state == MR_AEAD_FREE ||
                          (oldest->state != MR_AEAD_FREE && (uint16_t)(peer->ages - session->age) >
                                                                (uint16_t)(peer->ages - oldest->age));
    if (is_better) oldest = session;
  }
  return oldest;
}

/* Takes a session's keys into a slot of its own. Returns NULL if they cannot be made. */
static mr_aead_session *add_session(const mr_aead *aead, mr_aead_peer *peer, int state, const aead_agreement *agreement) {
  mr_aead_session made;
  memset(&made, 0, sizeof made);
  const int is_initiator = agreement->initiator == aead->id;
  uint8_t *initiator = is_initiator ? made.sends_with : made.receives_with;
  uint8_t *other = is_initiator ? made.receives_with : made.sends_with;
  if (!mr_aead_make_session(aead, agreement, initiator, other, &made.id)) return NULL;
  mr_aead_session *slot = session_for(peer, state);
  made.state = (uint16_t)state;
  made.age = ++peer->ages;
  *slot = made;
  return slot;
}

/* Messages leave over this session from now on. */
static void begin(mr_aead *aead, mr_aead_peer *peer, mr_aead_session *session) {
  session->state = MR_AEAD_PROVEN;
  peer->current = (uint8_t)(session - peer->sessions + 1);
  peer->used = ++aead->uses;
}

static uint32_t wrap(mr_aead_session *session, const uint8_t *message, uint32_t length, uint8_t *into) {
  uint8_t nonce[MR_CIPHER_NONCE] = {0};
  mr_put_u32(into, MAGIC);
  mr_put_u32(into + AT_KIND, MESSAGE);
  mr_put_u32(into + AT_SESSION, session->id);
  mr_put_u64(into + AT_NUMBER, ++session->sent);
  memcpy(nonce + 4, into + AT_NUMBER, 8);
  return mr_cipher_encrypt(session->sends_with, nonce, into, AT_MESSAGE, message, length) ? length + MR_AEAD_BYTES : 0;
}

uint32_t mr_aead_wrap(mr_aead *aead, uint32_t to, const uint8_t *message, uint32_t length, uint8_t *into,
                      uint32_t capacity) {
  mr_aead_peer *peer = find_peer(aead, to);
  if (capacity < MR_AEAD_BYTES || length > capacity - MR_AEAD_BYTES) return 0;
  if (peer == NULL || peer->current == 0) {
    mr_aead_want(aead, to);
    return 0;
  }
  peer->used = ++aead->uses;
  return wrap(&peer->sessions[peer->current - 1], message, length, into);
}

/* A peer requests a session. */
static mr_aead_result agree(mr_aead *aead, const mr_aead_key *key, const uint8_t *datagram, mr_aead_opened *opened) {
  const uint8_t *challenge = datagram + AT_CHALLENGE;
  mr_aead_peer *peer = peer_of(aead, opened->from);
  const int is_known = peer->ages > 0 && memcmp(peer->agreed_challenge, challenge, MR_AEAD_RANDOM) == 0;
  if (!is_known) {
    uint8_t agreed[MR_AEAD_RANDOM];
    if (!mr_aead_draw(aead, agreed)) return MR_AEAD_REFUSED;
    const aead_agreement agreement = {key, opened->from, aead->id, challenge, agreed};
    if (add_session(aead, peer, MR_AEAD_AGREED, &agreement) == NULL) return MR_AEAD_REFUSED;
    memcpy(peer->agreed_challenge, challenge, MR_AEAD_RANDOM);
    memcpy(peer->agreed, agreed, MR_AEAD_RANDOM);
  }
  opened->reply_length = put_handshake(aead, AGREE, key, opened->from, challenge, peer->agreed, opened->reply);
  return MR_AEAD_SPOKEN;
}

/* A peer agrees to this node's request. An empty message proves the session to it. */
static mr_aead_result take_agreement(mr_aead *aead, const mr_aead_key *key, const uint8_t *datagram,
                                     mr_aead_opened *opened) {
  mr_aead_peer *peer = find_peer(aead, opened->from);
  if (peer == NULL || memcmp(peer->challenge, datagram + AT_CHALLENGE, MR_AEAD_RANDOM) != 0) return MR_AEAD_REFUSED;
  /* The question has reached the peer on two ways. */
  if (!peer->is_requested) return MR_AEAD_SPOKEN;
  const aead_agreement agreement = {key, aead->id, opened->from, datagram + AT_CHALLENGE, datagram + AT_AGREED};
  mr_aead_session *session = add_session(aead, peer, MR_AEAD_PROVEN, &agreement);
  if (session == NULL) return MR_AEAD_REFUSED;
  peer->is_requested = 0;
  peer->is_wanted = 0;
  peer->attempts = 0;
  begin(aead, peer, session);
  opened->proof = MR_AEAD_ROUND_TRIP;
  opened->challenged_at = peer->requested_at;
  opened->reply_length = wrap(session, opened->reply, 0, opened->reply);
  return MR_AEAD_SPOKEN;
}

static mr_aead_result open_handshake(mr_aead *aead, const uint8_t *datagram, uint32_t length, mr_aead_opened *opened) {
  const uint32_t kind = mr_get_u32(datagram + AT_KIND);
  uint8_t tag[TAG];
  if (length != MR_AEAD_HANDSHAKE || (kind != REQUEST && kind != AGREE)) return MR_AEAD_REFUSED;
  const mr_aead_key *key = mr_aead_find_key(aead, mr_get_u32(datagram + AT_KEY));
  if (key == NULL || !mr_aead_sign_handshake(aead, key, datagram, AT_TAG, tag) ||
      mbedtls_ct_memcmp(tag, datagram + AT_TAG, TAG) != 0) {
    return MR_AEAD_REFUSED;
  }
  opened->from = mr_get_u32(datagram + AT_SENDER);
  /* A member's search for another one, or a question to the former owner of this address. */
  if (mr_get_u32(datagram + AT_RECEIVER) != aead->id) return MR_AEAD_SPOKEN;
  if (opened->from == aead->id || opened->from == 0) return MR_AEAD_REFUSED;
  return kind == REQUEST ? agree(aead, key, datagram, opened) : take_agreement(aead, key, datagram, opened);
}

/* The session of this number, and whose it is. */
static mr_aead_session *find_session(mr_aead *aead, uint32_t id, mr_aead_peer **peer) {
  for (uint32_t i = 0; i < MR_AEAD_PEERS * MR_AEAD_SESSIONS; i++) {
    *peer = &aead->peers[i / MR_AEAD_SESSIONS];
    mr_aead_session *session = &(*peer)->sessions[i % MR_AEAD_SESSIONS];
    if (session->state != MR_AEAD_FREE && session->id == id) return session;
  }
  return NULL;
}

/* Whether a number can be new; nothing is noted, as it may be forged. */
static int may_be_new(const mr_aead_session *session, uint64_t number) {
  if (number > session->newest) return 1;
  const uint64_t behind = session->newest - number;
  return number > 0 && behind < WINDOW && (session->seen >> behind & 1u) == 0;
}

static void note(mr_aead_session *session, uint64_t number) {
  if (number > session->newest) {
    const uint64_t ahead = number - session->newest;
    session->seen = ahead < WINDOW ? session->seen << ahead : 0;
    session->newest = number;
  }
  session->seen |= UINT64_C(1) << (session->newest - number);
}

static mr_aead_result open_message(mr_aead *aead, uint8_t *datagram, uint32_t length, mr_aead_opened *opened) {
  mr_aead_peer *peer;
  uint8_t nonce[MR_CIPHER_NONCE] = {0};
  uint8_t *message = datagram + AT_MESSAGE;
  const uint64_t number = mr_get_u64(datagram + AT_NUMBER);
  mr_aead_session *session = find_session(aead, mr_get_u32(datagram + AT_SESSION), &peer);
  if (session == NULL) return MR_AEAD_UNKNOWN;
  if (!may_be_new(session, number)) return MR_AEAD_REFUSED;
  opened->length = length - MR_AEAD_BYTES;
  memcpy(nonce + 4, datagram + AT_NUMBER, 8);
  if (!mr_cipher_decrypt(session->receives_with, nonce, datagram, AT_MESSAGE, opened->length)) return MR_AEAD_REFUSED;
  note(session, number);
  /* The first message proves that the other side is there now: what was recorded earlier fits no session. */
  if (session->state == MR_AEAD_AGREED) begin(aead, peer, session);
  opened->from = peer->id;
  opened->proof = MR_AEAD_AUTHENTIC;
  opened->message = message;
  return opened->length == 0 ? MR_AEAD_SPOKEN : MR_AEAD_MESSAGE;
}

mr_aead_result mr_aead_open(mr_aead *aead, uint8_t *datagram, uint32_t length, mr_aead_opened *opened) {
  opened->reply_length = 0;
  opened->proof = MR_AEAD_NO_PROOF;
  if (!mr_aead_is_sealed(datagram, length)) return MR_AEAD_REFUSED;
  if (mr_get_u32(datagram + AT_KIND) == MESSAGE) return open_message(aead, datagram, length, opened);
  return open_handshake(aead, datagram, length, opened);
}
