/*
 * A machine's file in chunks, by its digest (FETCH in rpc.h). host/boards/deployment/file-transfer.ts is the same in Node.
 *
 * The receiver asks for one chunk at a time, and the sender keeps no state. So a lost, doubled or late datagram does no harm, and each
 * chunk may come from another peer. The caller checks the digest of the whole, on flash.
 */
#ifndef MR_FETCH_H
#define MR_FETCH_H

#include "../rpc.h"
#include "slots.h"

/* The longest chunk. All but a file's last are a multiple of MR_SLOT_PAGE. */
#define MR_FETCH_CHUNK 1024u

/* A file on its way into a slot. It begins with `received` 0. */
typedef struct mr_fetch {
  uint8_t sha256[MR_SHA256_BYTES];
  uint32_t slot;
  /* As the first chunk has stated it. */
  uint32_t length;
  uint32_t received;
} mr_fetch;

typedef enum mr_fetch_result {
  /* It is not the chunk that is due, or its sender lacks the file. */
  MR_FETCH_IGNORED,
  MR_FETCH_MORE,
  /* The slot has all chunks, and is not sealed yet. */
  MR_FETCH_WHOLE,
  MR_FETCH_TOO_LARGE,
  /* The flash has failed. */
  MR_FETCH_FAILED
} mr_fetch_result;

/* The request for the next chunk, without a peer. */
mr_rpc mr_fetch_request(const mr_fetch *fetch);

/* Checks any response, and writes it to the slot if it is the next chunk. */
mr_fetch_result mr_fetch_take(mr_fetch *fetch, const mr_slots *slots, const mr_rpc *response);

/* Puts a chunk of at most `room` bytes into the response to a request. A file that is not held has the length 0. */
void mr_fetch_serve(mr_rpc *response, const uint8_t *file, uint32_t length, uint32_t room);

#endif
