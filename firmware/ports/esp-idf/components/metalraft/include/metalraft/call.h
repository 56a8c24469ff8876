/* Encodes and sends a call of a typed machine, on a little-endian processor. The headers from `metalraft machine build` use it. */
#ifndef METALRAFT_CALL_H
#define METALRAFT_CALL_H

#include <string.h>

#include "metalraft.h"

typedef struct metalraft_call {
  uint8_t *input;
  /* The bytes of the input; once that is sent, those of the rest of the result. */
  uint32_t length;
  /* The rest of the result. */
  uint8_t *output;
  uint32_t capacity;
  bool has_bad_text;
  metalraft_outcome outcome;
} metalraft_call;

static inline void metalraft_call_put(metalraft_call *call, const void *value, uint32_t bytes) {
  memcpy(call->input + call->length, value, bytes);
  call->length += bytes;
}

static inline metalraft_call metalraft_call_begin(uint32_t selector, uint8_t *input, uint8_t *output, uint32_t capacity) {
  metalraft_call call = {input, 0, output, capacity, false, METALRAFT_NOT_DONE};
  metalraft_call_put(&call, &selector, sizeof selector);
  return call;
}

static inline void metalraft_call_put_text(metalraft_call *call, const char *text, uint32_t max_bytes) {
  const size_t bytes = text == NULL ? SIZE_MAX : strlen(text);
  if (bytes > max_bytes) {
    call->has_bad_text = true;
    return;
  }
  call->input[call->length++] = (uint8_t)bytes;
  metalraft_call_put(call, text, (uint32_t)bytes);
}

/* A command has no consistency. */
static inline void metalraft_call_send(metalraft_call *call, const metalraft_consistency *consistency, metalraft_reply *reply) {
  metalraft_reply own = {call->output, call->capacity, 0, 0, 0, ""};
  if (call->has_bad_text) own.reason = "a text is NULL, or longer than its bound";
  else if (consistency == NULL) call->outcome = metalraft_replica_propose(call->input, call->length, &own);
  else call->outcome = metalraft_replica_query(call->input, call->length, *consistency, &own);
  if (call->outcome == METALRAFT_DONE && own.code != 0) call->outcome = METALRAFT_NOT_DONE;
  call->length = own.length;
  if (reply == NULL) return;
  reply->code = own.code;
  reply->index = own.index;
  reply->reason = own.reason;
}

static inline void metalraft_call_take(metalraft_call *call, void *value, uint32_t bytes) {
  memcpy(value, call->output, bytes);
  call->output += bytes;
  call->length -= bytes;
}

static inline void metalraft_call_take_text(metalraft_call *call, char *text) {
  uint8_t bytes;
  metalraft_call_take(call, &bytes, 1);
  metalraft_call_take(call, text, bytes);
  text[bytes] = '\0';
}

/* Moves packed records to the end of their buffer. A struct is no shorter than its record, so the structs that fit do not overtake them. */
static inline void metalraft_call_begin_items(metalraft_call *call) {
  if (call->length > 0) call->output = (uint8_t *)memmove(call->output + call->capacity - call->length, call->output, call->length);
}

static inline void metalraft_call_end_item(metalraft_call *call, void *items, uint32_t *count, const void *item, uint32_t bytes,
                                           metalraft_reply *reply) {
  if ((*count + 1) * bytes <= call->capacity - call->length) {
    memcpy((uint8_t *)items + (*count)++ * bytes, item, bytes);
    return;
  }
  *count = 0;
  call->outcome = METALRAFT_NOT_DONE;
  if (reply != NULL) reply->reason = "the result is longer than the buffer for it";
}

#endif
