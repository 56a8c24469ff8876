/*
 * Remote mode: a core that only carries out the requests of a driver at the other end of a byte stream. It
 * is the same on every port; a port supplies two functions that move bytes.
 *
 * All numbers are little-endian. The driver sends requests, one at a time; each is followed by any number of effects
 * and then one reply. An effect that returns a value is followed by the driver's response.
 *
 *   frame        u32 length of what follows the header, u16 kind, u16 node     (8 bytes), what follows, and zeroes up to a
 *                multiple of 8, which the length does not count
 *
 *   requests     HELLO    nothing
 *                CREATE   u32 event mask, u32 0, the Plan                      node: a number that the driver picks
 *                CALL     u32 export, u32 count of words, the words, padding to 8, bytes
 *                         The node's handle goes before the words. Bytes, if there are any, go to the node's inbox, and
 *                         where they lie and their length follow the words.
 *                CALL_BYTES  as CALL, with the bytes' address and length after the words even if there are none
 *                PEEK     u32 offset, u32 length                               a part of the node's arena
 *                RELEASE  nothing
 *                TAPE     u32 0 END, 1 BEGIN or 2 MARK, u32 0
 *                QUIT     nothing; no reply
 *   to the core  RESPONSE i32 value, u32 0, bytes if the effect reads
 *   effects      EFFECT + number of the import
 *                         its words without the handle (in place of an address stands 0), padding to 8, its bytes
 *   replies      REPLY    i32 status, i32 broken invariant, u64 digest of the arena, then what was asked for:
 *                         to HELLO   u32 PROTOCOL, u32 ABI version, sha256, names (see below)
 *                         to CREATE  u32 bytes of the arena, u32 0, the Node
 *                         to CALL    the Node (its fixed part)
 *                         to PEEK    the bytes
 *                FAULT    i32 kind of the fault, u32 0, text: in place of a reply
 *
 * Between TAPE BEGIN and END, output is hashed instead of sent, and the reply to TAPE carries that hash in place of the
 * arena's digest. The driver sends the responses that it knows right after the request that will need them. So inputs
 * can be replayed without round trips, and a difference is found by bisection.
 *
 * Names in a HELLO, separated by line feeds: the interpreter; then the exports, in the order of their numbers, with a
 * space between; then the imports, as "module.name", in the order of theirs, with a space between.
 *
 * The flags of a CALL's kind request the expensive fields: CHECK for the broken invariant, DIGEST for the digest.
 */
#ifndef METALRAFT_REMOTE_H
#define METALRAFT_REMOTE_H

#include "metalraft/core.h"
#include "metalraft/sizes.h"

#ifdef __cplusplus
extern "C" {
#endif

#define METALRAFT_REMOTE_PROTOCOL UINT32_C(1)

#define METALRAFT_REMOTE_HELLO 1
#define METALRAFT_REMOTE_CREATE 2
#define METALRAFT_REMOTE_CALL 3
#define METALRAFT_REMOTE_CALL_BYTES 4
#define METALRAFT_REMOTE_PEEK 5
#define METALRAFT_REMOTE_RELEASE 6
#define METALRAFT_REMOTE_QUIT 7
#define METALRAFT_REMOTE_RESPONSE 8
#define METALRAFT_REMOTE_TAPE 9
#define METALRAFT_REMOTE_REPLY 16
#define METALRAFT_REMOTE_FAULT 17
#define METALRAFT_REMOTE_EFFECT 64
#define METALRAFT_REMOTE_TAPE_END 0
#define METALRAFT_REMOTE_TAPE_BEGIN 1
#define METALRAFT_REMOTE_TAPE_MARK 2
#define METALRAFT_REMOTE_CHECK 0x1000
#define METALRAFT_REMOTE_DIGEST 0x2000

/* How bytes reach the driver. */
typedef struct metalraft_remote_stream {
  void *context;
  /* Reads 1 to `capacity` bytes, waiting for the first: returns how many; 0: the driver is gone; below 0: failed. */
  int32_t (*read)(void *context, uint8_t *into, uint32_t capacity);
  /* Writes all of it: returns 0, below 0: failed. */
  int32_t (*write)(void *context, const uint8_t *bytes, uint32_t length);
} metalraft_remote_stream;

struct metalraft_remote;

/* A running digest of 32-bit words, that of sim/base/digest.ts; bytes are packed into words, little-endian. */
typedef struct metalraft_remote_digest {
  uint32_t a;
  uint32_t b;
  uint32_t pending;
  uint32_t pending_bytes;
} metalraft_remote_digest;

/* A node under the number that the driver gave it. */
typedef struct metalraft_remote_node {
  metalraft_core_node node;
  struct metalraft_remote *remote;
  uint32_t number;
} metalraft_remote_node;

/* The state of remote mode. A port allocates one, statically. Its fields are private. */
typedef struct metalraft_remote {
  metalraft_core core;
  metalraft_remote_node nodes[METALRAFT_REMOTE_NODES];
  const metalraft_remote_stream *stream;
  /* Set when the driver has disconnected or the stream has failed. All further I/O fails. */
  int is_over;
  /* Set after a stream failure or a protocol error. */
  int is_broken;
  int is_taping;
  metalraft_remote_digest tape;
  /* The unread input lies from in_start to in_end; the pending output, up to out_end. */
  uint32_t in_start;
  uint32_t in_end;
  uint32_t out_end;
  uint8_t in[METALRAFT_REMOTE_BUFFER];
  uint8_t out[METALRAFT_REMOTE_BUFFER];
} metalraft_remote;

/*
 * Opens the core and serves the driver until it quits or is gone. A core that cannot be opened responds to every request
 * with its fault. Returns 0, or -1 when the stream failed or did not hold to the protocol.
 */
int metalraft_remote_run(metalraft_remote *remote, const metalraft_core_options *options,
                         const metalraft_remote_stream *stream);

#ifdef __cplusplus
}
#endif

#endif
