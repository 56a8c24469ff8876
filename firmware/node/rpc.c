#include "rpc.h"

#include <string.h>

#include "bytes.h"
#include "metalraft_abi.h"

enum { AT_INCARNATION = 40, AT_LANE = 48, AT_NUMBER = 52, AT_STATUS = 56, AT_CODE = 60, AT_INDEX = 64, AT_LEADER = 72 };

int mr_rpc_is_rpc(const uint8_t *message) { return mr_get_u16(message) == MR_RPC_MAGIC; }

int mr_rpc_decode(const uint8_t *message, uint32_t length, mr_rpc *rpc) {
  if (length < MR_RPC_REQUEST_BYTES) return 0;
  const uint8_t kind = message[METALRAFT_HEADER_OFFSET_KIND];
  const int is_response = (kind & MR_RPC_RESPONSE) != 0;
  const uint32_t head = is_response ? MR_RPC_RESPONSE_BYTES : MR_RPC_REQUEST_BYTES;
  if (length < head || message[METALRAFT_HEADER_OFFSET_VERSION] != MR_RPC_VERSION) return 0;
  const uint32_t lane = mr_get_u32(message + AT_LANE);
  *rpc = (mr_rpc){
      .kind = (uint8_t)(kind & ~MR_RPC_RESPONSE),
      .is_response = (uint8_t)is_response,
      .peer = mr_get_u32(message + METALRAFT_HEADER_OFFSET_FROM),
      .term = mr_get_u64(message + METALRAFT_HEADER_OFFSET_TERM),
      .incarnation = mr_get_u64(message + AT_INCARNATION),
      .lane = (uint8_t)lane,
      .number = mr_get_u32(message + AT_NUMBER),
      .payload = message + head,
      .length = length - head,
  };
  if (is_response) {
    rpc->status = (int32_t)mr_get_u32(message + AT_STATUS);
    rpc->code = (int32_t)mr_get_u32(message + AT_CODE);
    rpc->index = mr_get_u64(message + AT_INDEX);
    rpc->leader = mr_get_u32(message + AT_LEADER);
  }
  return rpc->peer != 0 && lane < MR_RPC_LANES && rpc->kind >= MR_RPC_STATUS && rpc->kind <= MR_RPC_FETCH;
}

uint32_t mr_rpc_encode(uint8_t *message, uint64_t cluster, uint32_t from, const mr_rpc *rpc) {
  const uint32_t head = rpc->is_response ? MR_RPC_RESPONSE_BYTES : MR_RPC_REQUEST_BYTES;
  memset(message, 0, head);
  mr_put_u16(message, MR_RPC_MAGIC);
  message[METALRAFT_HEADER_OFFSET_VERSION] = MR_RPC_VERSION;
  message[METALRAFT_HEADER_OFFSET_KIND] = (uint8_t)(rpc->is_response ? rpc->kind | MR_RPC_RESPONSE : rpc->kind);
  mr_put_u32(message + METALRAFT_HEADER_OFFSET_LENGTH, head + rpc->length);
  mr_put_u32(message + METALRAFT_HEADER_OFFSET_FROM, from);
  mr_put_u32(message + METALRAFT_HEADER_OFFSET_TO, rpc->peer);
  mr_put_u64(message + METALRAFT_HEADER_OFFSET_CLUSTER, cluster);
  mr_put_u64(message + METALRAFT_HEADER_OFFSET_TERM, rpc->term);
  mr_put_u64(message + AT_INCARNATION, rpc->incarnation);
  mr_put_u32(message + AT_LANE, rpc->lane);
  mr_put_u32(message + AT_NUMBER, rpc->number);
  if (rpc->is_response) {
    mr_put_u32(message + AT_STATUS, (uint32_t)rpc->status);
    mr_put_u32(message + AT_CODE, (uint32_t)rpc->code);
    mr_put_u64(message + AT_INDEX, rpc->index);
    mr_put_u32(message + AT_LEADER, rpc->leader);
  }
  return head + rpc->length;
}
