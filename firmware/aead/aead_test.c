/*
 * Sealed datagrams: the vectors that the TypeScript hosts' test has too, and the datagrams that are taken or refused.
 *
 *   aead_test FILE    the vectors
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "random.h"
#include "aead_keys.h"

#define CLUSTER 42u
#define FORGERIES 100000u
/* ms after which a node asks again. */
#define HASTE 100u
#define DATAGRAM 128u
#define MAX_SENT 64u

static const char key[] = "0707070707070707070707070707070707070707070707070707070707070707";
static const char new_key[] = "0808080808080808080808080808080808080808080808080808080808080808";
static int failures;
static uint64_t random_state = 7;
/* The random numbers of the two nodes, when a vector wants certain ones. */
static const uint8_t *scripted;

static void expect(int holds, const char *what) {
  if (holds) return;
  fprintf(stderr, "failed: %s\n", what);
  failures++;
}

int mr_aead_draw(mr_aead *aead, uint8_t into[MR_AEAD_RANDOM]) {
  if (scripted != NULL) memcpy(into, scripted + (aead->id - 1) * MR_AEAD_RANDOM, MR_AEAD_RANDOM);
  else for (uint32_t i = 0; i < MR_AEAD_RANDOM; i++) into[i] = (uint8_t)mr_random(&random_state);
  return 1;
}

typedef struct datagram {
  uint32_t length;
  uint8_t bytes[DATAGRAM];
} datagram;

/* Two nodes, what was sent between them, and what they have heard. */
typedef struct pair {
  uint64_t now;
  mr_aead ends[2];
  uint32_t sent_count;
  datagram sent[MAX_SENT];
  uint32_t received_count;
  char received[DATAGRAM];
} pair;

static void start(pair *both, uint32_t at, const char *keys) {
  static const uint8_t seed[MR_AEAD_KEY];
  expect(mr_aead_begin(&both->ends[at], at + 1, CLUSTER, keys, seed) == NULL, "the keys are taken");
}

static pair *make_pair(pair *both, const char *first, const char *second) {
  memset(both, 0, sizeof *both);
  start(both, 0, first);
  start(both, 1, second);
  return both;
}

/* Lets a datagram arrive, and all go to and fro that comes of it. */
static void deliver(pair *both, uint32_t to, const uint8_t *bytes, uint32_t length) {
  mr_aead_opened opened;
  datagram taken = {length, {0}};
  if (length == 0) return;
  memcpy(taken.bytes, bytes, length);
  if (both->sent_count < MAX_SENT) both->sent[both->sent_count++] = taken;
  const mr_aead_result result = mr_aead_open(&both->ends[to], taken.bytes, length, &opened);
  if (result == MR_AEAD_MESSAGE) {
    both->received_count++;
    snprintf(both->received, sizeof both->received, "%lu: %.*s", (unsigned long)opened.from, (int)opened.length,
             (const char *)opened.message);
  }
  if (result == MR_AEAD_UNKNOWN) mr_aead_want(&both->ends[to], 2 - to);
  deliver(both, 1 - to, opened.reply, opened.reply_length);
}

static void request_session(pair *both, uint32_t from) {
  uint8_t question[MR_AEAD_HANDSHAKE];
  if (mr_aead_handshake(&both->ends[from], both->now, question) == 0) return;
  deliver(both, 1 - from, question, sizeof question);
}

/* Sends a text; and again, if there was no session for it. */
static void send_text(pair *both, uint32_t from, const char *text) {
  uint8_t into[DATAGRAM];
  const uint32_t received = both->received_count;
  for (int tries = 0; tries < 3 && both->received_count == received; tries++) {
    const uint32_t length =
        mr_aead_wrap(&both->ends[from], 2 - from, (const uint8_t *)text, (uint32_t)strlen(text), into, sizeof into);
    deliver(both, 1 - from, into, length);
    both->now += HASTE;
    request_session(both, from);
    request_session(both, 1 - from);
  }
}

static void test_messages(void) {
  static pair both;
  make_pair(&both, key, key);
  expect(!mr_aead_has_session(&both.ends[0], 2), "there is no session at first");
  send_text(&both, 0, "there");
  expect(strcmp(both.received, "1: there") == 0, "a message goes there");
  send_text(&both, 1, "back");
  expect(strcmp(both.received, "2: back") == 0 && both.received_count == 2, "and another back");
  for (uint32_t i = 0; i < both.sent_count; i++) {
    expect(memcmp(both.sent[i].bytes + 20, "there", 5) != 0, "nobody else can read it");
  }
  uint8_t into[DATAGRAM];
  expect(mr_aead_wrap(&both.ends[0], 2, into, DATAGRAM - MR_AEAD_BYTES + 1, into, DATAGRAM) == 0, "a long one is refused");
}

static void test_restart(void) {
  static pair both;
  mr_aead_opened opened;
  make_pair(&both, key, key);
  send_text(&both, 0, "one");
  send_text(&both, 0, "two");
  const uint32_t before = both.sent_count;
  start(&both, 1, key);
  send_text(&both, 0, "three");
  expect(strcmp(both.received, "1: three") == 0 && both.received_count == 3, "a node that has started anew is found again");
  for (uint32_t i = 0; i < before; i++) {
    datagram again = both.sent[i];
    expect(mr_aead_open(&both.ends[1], again.bytes, again.length, &opened) != MR_AEAD_MESSAGE,
           "what was sent to it before is not taken");
  }
}

/* Both ask before either has heard of it. */
static void test_crossing(void) {
  static pair both;
  uint8_t first[MR_AEAD_HANDSHAKE], second[MR_AEAD_HANDSHAKE];
  mr_aead_opened one, two;
  make_pair(&both, key, key);
  mr_aead_want(&both.ends[0], 2);
  mr_aead_want(&both.ends[1], 1);
  expect(mr_aead_handshake(&both.ends[0], 0, first) == 2 && mr_aead_handshake(&both.ends[1], 0, second) == 1, "both ask");
  expect(mr_aead_open(&both.ends[1], first, sizeof first, &two) == MR_AEAD_SPOKEN, "the second agrees");
  expect(mr_aead_open(&both.ends[0], second, sizeof second, &one) == MR_AEAD_SPOKEN, "the first agrees");
  const mr_aead_opened agreed = one;
  deliver(&both, 0, two.reply, two.reply_length);
  deliver(&both, 1, agreed.reply, agreed.reply_length);
  const uint32_t handshakes = both.sent_count;
  for (uint32_t i = 0; i < 4; i++) send_text(&both, i % 2, "hello");
  expect(both.received_count == 4 && both.sent_count == handshakes + 4, "all messages arrive, and nobody asks again");
}

static void test_keys(void) {
  static pair both;
  static mr_aead aead;
  static const uint8_t seed[MR_AEAD_KEY];
  static char two[MR_AEAD_KEYS_TEXT], other[MR_AEAD_KEYS_TEXT], three[2 * MR_AEAD_KEYS_TEXT];
  snprintf(two, sizeof two, "%s\n%s\n", key, new_key);
  snprintf(other, sizeof other, " %s %s", new_key, key);
  snprintf(three, sizeof three, "%s %s", two, key);
  expect(mr_aead_begin(&aead, 1, CLUSTER, " \n", seed) != NULL, "no key is refused");
  expect(mr_aead_begin(&aead, 1, CLUSTER, key + 1, seed) != NULL, "so is half a byte less");
  expect(mr_aead_begin(&aead, 1, CLUSTER, three, seed) != NULL, "so are three keys");
  const char *const steps[][2] = {{key, key}, {two, key}, {two, two}, {other, two}, {other, other}, {new_key, other}, {new_key, new_key}};
  for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
    make_pair(&both, steps[i][0], steps[i][1]);
    both.now = 10000 * i;
    for (int tries = 0; tries < 12; tries++) request_session(&both, 1), both.now += HASTE;
    send_text(&both, 0, "heard");
    send_text(&both, 1, "heard too");
    expect(both.received_count == 2, "on the way to a new key, both are heard at each step");
  }
  make_pair(&both, new_key, key);
  send_text(&both, 0, "hello");
  expect(both.received_count == 0, "a node with another key is not heard");
}

static void test_forgeries(void) {
  static pair both, outdated;
  mr_aead_opened opened;
  make_pair(&both, key, key);
  make_pair(&outdated, key, key);
  for (uint32_t i = 0; i < 6; i++) send_text(&both, i % 2, "a message of this life");
  send_text(&outdated, 0, "another life");
  const uint32_t known = both.sent_count, all = known + outdated.sent_count;
  for (uint32_t i = 0; i < FORGERIES; i++) {
    const uint32_t chosen = mr_random(&random_state) % all;
    datagram taken = chosen < known ? both.sent[chosen] : outdated.sent[chosen - known];
    const uint32_t at = mr_random(&random_state) % taken.length;
    if (i % 4 == 1) taken.bytes[at] ^= (uint8_t)(1u << mr_random(&random_state) % 8);
    if (i % 4 == 2) taken.length = at;
    for (uint32_t j = at; i % 4 == 3 && j < taken.length; j++) taken.bytes[j] = (uint8_t)mr_random(&random_state);
    if (mr_aead_open(&both.ends[i / 4 % 2], taken.bytes, taken.length, &opened) != MR_AEAD_MESSAGE) continue;
    expect(0, "a datagram that was forged, changed, cut, repeated or outdated got through");
    return;
  }
  const uint32_t received = both.received_count;
  both.now += HASTE;
  send_text(&both, 0, "still here");
  expect(both.received_count == received + 1, "the two can still speak");
}

/* The next quoted text after an offset in the vectors' file; what is hexadecimal is made bytes of. */
static const char *read_hex(const char *at, uint8_t *into, uint32_t *length) {
  const char *from = strchr(at, '"') + 1;
  const char *end = strchr(from, '"');
  *length = (uint32_t)(end - from) / 2;
  for (uint32_t i = 0; i < *length; i++) {
    const char byte[3] = {from[2 * i], from[2 * i + 1], '\0'};
    into[i] = (uint8_t)strtoul(byte, NULL, 16);
  }
  return end + 1;
}

/* Where the value of a name begins. */
static const char *value_of(const char *json, const char *name) {
  const char *found = strstr(json, name);
  if (found == NULL) {
    fprintf(stderr, "the vectors have no %s\n", name);
    exit(1);
  }
  return found + strlen(name) + 1;
}

static void test_vectors(const char *path) {
  static char json[8192];
  static mr_aead one, two;
  static const uint8_t seed[MR_AEAD_KEY];
  uint8_t randoms[2 * MR_AEAD_RANDOM], wanted[4][DATAGRAM], made[4][DATAGRAM];
  uint32_t lengths[4], length;
  char keys[2 * MR_AEAD_KEY + 1], messages[2][DATAGRAM];
  mr_aead_opened opened;
  FILE *file = fopen(path, "rb");
  if (file == NULL || fread(json, 1, sizeof json - 1, file) == 0) {
    expect(0, "the vectors can be read");
    return;
  }
  fclose(file);
  snprintf(keys, sizeof keys, "%s", strchr(value_of(json, "\"key\""), '"') + 1);
  const uint64_t cluster = strtoull(strchr(value_of(json, "\"cluster\""), '"') + 1, NULL, 16);
  const char *at = read_hex(value_of(json, "\"randoms\""), randoms, &length);
  read_hex(at, randoms + MR_AEAD_RANDOM, &length);
  at = value_of(json, "\"messages\"");
  for (int i = 0; i < 2; i++) {
    const char *from = strchr(at, '"') + 1;
    at = strchr(from, '"') + 1;
    snprintf(messages[i], (size_t)(at - from), "%s", from);
  }
  at = value_of(json, "\"datagrams\"");
  for (int i = 0; i < 4; i++) at = read_hex(at, wanted[i], &lengths[i]);

  scripted = randoms;
  expect(mr_aead_begin(&one, 1, cluster, keys, seed) == NULL && mr_aead_begin(&two, 2, cluster, keys, seed) == NULL,
         "the vectors' key is taken");
  mr_aead_want(&one, 2);
  expect(mr_aead_handshake(&one, 0, made[0]) == 2 && memcmp(made[0], wanted[0], lengths[0]) == 0, "the question is the vectors'");
  expect(mr_aead_open(&two, made[0], lengths[0], &opened) == MR_AEAD_SPOKEN && opened.reply_length == lengths[1] &&
             memcmp(opened.reply, wanted[1], lengths[1]) == 0,
         "the agreement is the vectors'");
  memcpy(made[1], wanted[1], lengths[1]);
  /* The TypeScript hosts' first message is the one that waited; here an empty one goes before it. */
  expect(mr_aead_open(&one, made[1], lengths[1], &opened) == MR_AEAD_SPOKEN, "it is understood");
  one.peers[0].sessions[one.peers[0].current - 1].sent = 0;
  for (int i = 0; i < 2; i++) {
    mr_aead *from = i == 0 ? &one : &two, *to = i == 0 ? &two : &one;
    length = mr_aead_wrap(from, i == 0 ? 2 : 1, (const uint8_t *)messages[i], (uint32_t)strlen(messages[i]), made[2 + i], DATAGRAM);
    expect(length == lengths[2 + i] && memcmp(made[2 + i], wanted[2 + i], length) == 0, "the message is the vectors'");
    expect(mr_aead_open(to, made[2 + i], length, &opened) == MR_AEAD_MESSAGE && opened.length == strlen(messages[i]) &&
               memcmp(opened.message, messages[i], opened.length) == 0,
           "it can be read");
  }
  scripted = NULL;
}

int main(int count, char **arguments) {
  if (count != 2) {
    fprintf(stderr, "usage: aead_test VECTORS\n");
    return 2;
  }
  test_vectors(arguments[1]);
  test_messages();
  test_restart();
  test_crossing();
  test_keys();
  test_forgeries();
  if (failures == 0) printf("sealed datagrams: all well\n");
  return failures == 0 ? 0 : 1;
}
