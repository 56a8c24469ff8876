/*
 * Requests between members besides Raft's messages. They travel in the same frames (frame.h), and begin with a message's header
 * that has a magic of its own. host/transport/udp/rpc-format.ts is the same format. Little-endian.
 *
 *   offset 0   u16  magic, the bytes "MQ"
 *          2   u8   version of the format, 1
 *          3   u8   kind; a response has MR_RPC_RESPONSE added
 *          4        as in a header: flags 0, length, from, to, group 0, cluster
 *         32   u64  request: the term in which the receiver leads, or 0; response and HELLO: the sender's term
 *         40   u64  the requester's incarnation, which rises from one start to the next
 *         48   u32  lane, below MR_RPC_LANES: a requester has one request in flight on each
 *         52   u32  number of the request on its lane, from 1 on
 *         56        a request's payload
 *
 * A response continues with
 *
 *         56   i32  status: the core's, MR_RPC_UNKNOWN or MR_RPC_OLD_INCARNATION
 *         60   i32  the machine's code
 *         64   u64  index of the entry, 0 if the machine's `check` kept the command out; MR_RPC_OLD_INCARNATION: the known one
 *         72   u32  the leader, 0 if it is not known
 *         76   u32  0
 *         80        its payload
 *
 *   kind         request's payload                                    response's payload
 *   STATUS                                                            the status line, JSON
 *   PROPOSE      the command                                          the machine's result
 *   RECONFIGURE  u64 index of the present configuration, the new one
 *   TRANSFER     u32 target
 *   HELLO        u32 origin, SHA-256 of the machine's name, and the   the same of the responder (hello.c)
 *                byte 1 if the sender keeps an identity, plus 2 if its
 *                clock is settled, 8 if that clock stems from the
 *                date, and 16 if it has a log and is one of two
 *                voters. With a .wasm machine, u64
 *                clock and u64 date, each 0 if unknown
 *                (machine/clock.c). Before a switch, SHA-256 of the
 *                next machine's name. With a key, that or zeros, and
 *                then its files (machine/needs.c). A board adds 4 to
 *                that byte, and ends with a u32: the room in its log
 *   DISCOVER     24 zeros; `to` is 0, and the frame is never sealed   none: the header has the responder's id (join.c)
 *   JOIN         the requester's address, and ",learner" if it        NOT_LEADER: the leader's address
 *                is not to get a vote
 *   FETCH        SHA-256 of a machine's file. The number is an        a chunk from that offset. The index is the file's
 *                offset, the incarnation the digest's first u32       length, or 0 if it is not held (machine/fetch.h)
 *
 * A datagram may be lost or duplicated, so a requester repeats a request unchanged until it has the response. The leader carries
 * out PROPOSE, RECONFIGURE and TRANSFER once, and keeps each lane's latest response for its term. It refuses a request of another
 * term, so a leader that has restarted does not carry one out twice either. The other kinds may be repeated without harm.
 */
#ifndef MR_RPC_H
#define MR_RPC_H

#include <stdint.h>

#define MR_RPC_MAGIC 0x514du
#define MR_RPC_VERSION 1u
#define MR_RPC_RESPONSE 0x80u
#define MR_RPC_REQUEST_BYTES 56u
#define MR_RPC_RESPONSE_BYTES 80u

enum {
  MR_RPC_STATUS = 1,
  MR_RPC_PROPOSE = 2,
  MR_RPC_RECONFIGURE = 3,
  MR_RPC_TRANSFER = 4,
  MR_RPC_HELLO = 5,
  MR_RPC_DISCOVER = 6,
  MR_RPC_JOIN = 7,
  MR_RPC_FETCH = 8
};

/* The request may or may not have been carried out. */
#define MR_RPC_UNKNOWN 1
/* Nothing was done, because the leader knows a later incarnation of the requester. */
#define MR_RPC_OLD_INCARNATION 2

#define MR_RPC_LANES 4u

/* A request or a response. `peer` is the other side. */
typedef struct mr_rpc {
  uint64_t term;
  uint64_t incarnation;
  uint64_t index;
  uint32_t peer;
  uint32_t number;
  int32_t status;
  int32_t code;
  uint32_t leader;
  uint32_t length;
  const uint8_t *payload;
  uint8_t kind;
  uint8_t lane;
  uint8_t is_response;
} mr_rpc;

/* Whether a message with a whole header is a request or a response, and not one of the core. */
int mr_rpc_is_rpc(const uint8_t *message);

/* Returns 0 if the message is not of this format. The payload stays where it is. */
int mr_rpc_decode(const uint8_t *message, uint32_t length, mr_rpc *rpc);

/* Writes the head, and returns the length of the whole. The caller puts `rpc->length` bytes of payload after the head. */
uint32_t mr_rpc_encode(uint8_t *message, uint64_t cluster, uint32_t from, const mr_rpc *rpc);

#endif
