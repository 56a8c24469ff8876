/*
 * Deprecated: the node's interface as the porting guide of 0.1.0 described it. Include this first in a port's own files, or compile
 * them with `-include metalraft_compat.h`. It serves one node, which runs the key-value store. docs/reference/older-releases.md lists the
 * replacements.
 */
#ifndef METALRAFT_COMPAT_H
#define METALRAFT_COMPAT_H

#include <stdio.h>

#include "configuration.h"
#include "kv_machine.h"
#include "line.h"
#include "metalraft/driven.h"
#include "node.h"
#include "seal.h"

/* mr_flash_device has got a last field since, which may stay 0. */
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"

typedef struct mr_compat_platform {
  void *context;
  uint64_t (*now)(void *context);
  uint32_t (*random)(void *context);
  uint32_t (*receive)(void *context, uint8_t *into, uint32_t capacity);
  void (*heard)(void *context, uint32_t member);
  void (*send)(void *context, uint32_t to, const uint8_t *datagram, uint32_t length);
  void (*reply)(void *context, const uint8_t *datagram, uint32_t length);
  uint32_t (*sender)(void *context);
  void (*locate)(void *context, uint32_t member, const uint8_t *address, uint32_t length);
  void (*say)(void *context, const char *line);
  const mr_flash_device *flash;
} mr_compat_platform;

typedef struct mr_compat_options {
  metalraft_plan plan;
  const uint8_t *bootstrap;
  uint32_t bootstrap_length;
  mr_aead *seal;
  int unsealed_too;
  uint32_t event_mask;
  void (*observe)(void *context, uint32_t kind, uint64_t first, uint64_t second);
  void *observer;
} mr_compat_options;

/* `index` is 0 unless the command was applied. */
typedef void mr_compat_done(void *context, uint64_t index, int answer);
typedef void mr_node_ready(void *context, int answered);

/* A command or a read in flight. Free if it has neither function. */
typedef struct mr_compat_call {
  mr_compat_done *done;
  mr_node_ready *ready;
  void *context;
} mr_compat_call;

static inline const mr_compat_platform **mr_compat_port(void) {
  static const mr_compat_platform *port;
  return &port;
}

static inline int mr_compat_locate(void *context, uint32_t member, const uint8_t *address, uint32_t length) {
  (*mr_compat_port())->locate(context, member, address, length);
  return 1;
}

/* A port without a key needed no `reply`. */
static inline void mr_compat_reply(void *context, const uint8_t *datagram, uint32_t length) {
  if ((*mr_compat_port())->reply != NULL) (*mr_compat_port())->reply(context, datagram, length);
}

static inline int mr_compat_start(mr_node *node, metalraft_core *core, const mr_compat_platform *port, const mr_compat_options *old) {
  static mr_platform platform;
  const mr_node_options options = {
      .plan = old->plan,
      .machine = metalraft_store_machine(),
      .bootstrap = old->bootstrap,
      .bootstrap_length = old->bootstrap_length,
      .aead = old->seal,
      .unsealed_too = old->unsealed_too,
      .event_mask = old->event_mask,
      .observe = old->observe,
      .observer = old->observer,
  };
  *mr_compat_port() = port;
  platform = (mr_platform){
      .context = port->context,
      .now = port->now,
      .random = port->random,
      .receive = port->receive,
      .note_sender = port->heard,
      .send = port->send,
      .reply = mr_compat_reply,
      .last_sender = port->sender,
      .locate = mr_compat_locate,
      .log = port->say,
      .flash = port->flash,
  };
  return mr_node_start(node, core, &platform, &options);
}

/* NULL if too many are in flight. */
static inline mr_compat_call *mr_compat_begin(mr_compat_call call) {
  static mr_compat_call calls[MR_NODE_PENDING];
  for (mr_compat_call *slot = calls; slot < calls + MR_NODE_PENDING; slot++) {
    if (slot->done != NULL || slot->ready != NULL) continue;
    *slot = call;
    return slot;
  }
  return NULL;
}

static inline void mr_compat_complete(void *context, const mr_completion *completion) {
  mr_compat_call *slot = (mr_compat_call *)context;
  const mr_compat_call call = *slot;
  *slot = (mr_compat_call){NULL, NULL, NULL};
  if (call.done != NULL) call.done(call.context, completion->index, completion->code);
  if (call.ready != NULL) call.ready(call.context, completion->outcome == METALRAFT_DONE);
}

static inline int32_t mr_compat_free_if_refused(mr_compat_call *slot, int32_t status) {
  if (status != METALRAFT_STATUS_OK) *slot = (mr_compat_call){NULL, NULL, NULL};
  return status;
}

/* Only the leader takes a command, as it did then. */
static inline int32_t mr_node_propose(mr_node *node, const uint8_t *command, uint32_t length, mr_compat_done *done, void *context) {
  if (node->running && node->core.state->role != METALRAFT_ROLE_LEADER) return METALRAFT_STATUS_NOT_LEADER;
  mr_compat_call *slot = mr_compat_begin((mr_compat_call){done, NULL, context});
  if (slot == NULL) return METALRAFT_STATUS_BUSY;
  return mr_compat_free_if_refused(slot, mr_node_submit(node, command, length, mr_compat_complete, slot));
}

static inline int32_t mr_compat_read(mr_node *node, uint32_t kind, mr_node_ready *ready, void *context) {
  mr_compat_call *slot = mr_compat_begin((mr_compat_call){NULL, ready, context});
  if (slot == NULL) return METALRAFT_STATUS_BUSY;
  return mr_compat_free_if_refused(slot, mr_node_read(node, kind, mr_compat_complete, slot));
}

static inline void mr_console_status(const mr_node *node, char *text, uint32_t capacity) {
  char whole[MR_NODE_STATUS];
  mr_node_status(node, whole);
  snprintf(text, capacity, "%.*s", (int)capacity - 1, whole);
}

#define mr_platform mr_compat_platform
#define mr_node_options mr_compat_options
#define mr_node_done mr_compat_done
#define mr_node_start mr_compat_start
#define mr_node_read mr_compat_read
#define mr_node_turn mr_node_tick
#define mr_line_answer mr_line_result
#define MR_CONSOLE_ANSWER MR_CONSOLE_RESPONSE

#endif
