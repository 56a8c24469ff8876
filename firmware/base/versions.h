/*
 * The versions of a machine that comes as a file. A .wasm machine offers them in its extension, and a node uses them for deployments.
 *
 *   switch entry: | "\xffswitch\xff" | u64 index at which it is valid | SHA-256 of the next machine |
 *
 * With index 0, the entry announces a deployment. Every machine refuses that one, so it changes no state.
 */
#ifndef MR_VERSIONS_H
#define MR_VERSIONS_H

#include <string.h>

#include "bytes.h"
#include "sha256.h"

#define MR_SLOTS 2u
#define MR_SWITCH_MAGIC UINT64_C(0xff686374697773ff)

enum { MR_SWITCH_INDEX = 8, MR_SWITCH_SHA256 = 16, MR_SWITCH_END = 48 };

/* Why a version cannot become the next one. */
enum { MR_VERSION_NO_ROOM = 1, MR_VERSION_INVALID = 2 };

typedef struct mr_version {
  uint8_t sha256[MR_SHA256_BYTES];
  /* 1, or one above that of the previous version. */
  uint32_t number;
  /* The first four bytes of the SHA-256 of version 1, big-endian. All versions of a machine share them. */
  uint32_t lineage;
  uint32_t snapshot_bytes;
  /* The version from which this one takes over; NULL if its file does not hold that. */
  const struct mr_version *previous;
  /* The file that has the SHA-256. The length is 0 for a previous version, which is not whole. */
  const uint8_t *bytes;
  uint32_t length;
  /* The slot that holds it; MR_SLOTS for the image. */
  uint32_t slot;
} mr_version;

/* Current after each call of the machine. The functions that take the machine's context need one that is started. */
typedef struct mr_versions {
  const mr_version *running;
  /* The running one if no switch is ahead. */
  const mr_version *next;
  /* The SHA-256 for lack of which the last switch or snapshot has failed, or NULL. Both may be repeated once a slot has the file. */
  const uint8_t *missing;
  /* Computes the SHA-256 by which a file is known. It takes any bytes. */
  void (*identify)(const uint8_t *bytes, uint32_t length, uint8_t sha256[MR_SHA256_BYTES]);
  /* A whole file if there is one; NULL if the version is not held. */
  const mr_version *(*find)(void *context, const uint8_t sha256[MR_SHA256_BYTES]);
  /* Replaces the file of a slot that holds neither the running version nor the next one. The bytes must stay where they are.
   * Returns NULL if they are no version of the image's machine, and then the slot is empty. */
  const mr_version *(*set_slot)(void *context, uint32_t slot, const uint8_t *bytes, uint32_t length);
  /* Makes a version the next one, after a trial load. NULL leaves that to the image. Returns 0, MR_VERSION_NO_ROOM or
   * MR_VERSION_INVALID; or a negative code if the running version cannot be loaded again. */
  int32_t (*set_next)(void *context, const mr_version *version);
} mr_versions;

/* The version may be NULL. */
static inline int mr_version_is(const mr_version *version, const uint8_t *sha256) {
  return version != NULL && memcmp(version->sha256, sha256, MR_SHA256_BYTES) == 0;
}

static inline int mr_is_switch(const uint8_t *entry, uint32_t length) {
  return length == MR_SWITCH_END && mr_get_u64(entry) == MR_SWITCH_MAGIC;
}

static inline void mr_switch_write(uint8_t entry[MR_SWITCH_END], uint64_t index, const uint8_t *sha256) {
  mr_put_u64(entry, MR_SWITCH_MAGIC);
  mr_put_u64(entry + MR_SWITCH_INDEX, index);
  memcpy(entry + MR_SWITCH_SHA256, sha256, MR_SHA256_BYTES);
}

#endif
