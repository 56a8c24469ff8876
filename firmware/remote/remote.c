/* Remote mode: takes requests, makes and calls nodes, and replies. The protocol is described in remote.h. */

#include "metalraft/remote.h"

#include "digest.h"
#include "effects.h"
#include "stream.h"

#include <string.h>

#define EXPORT_NAME(name, signature) #name " "
static const char export_names[] = METALRAFT_EXPORTS(EXPORT_NAME);

#define FLAGS (METALRAFT_REMOTE_CHECK | METALRAFT_REMOTE_DIGEST)

/* The start of every reply. */
typedef struct reply {
  int32_t status;
  int32_t broken;
  uint32_t digest[2];
} reply;

static void put_reply(metalraft_remote *remote, uint32_t number, const reply *response, uint32_t length) {
  stream_put_frame(remote, (uint32_t)sizeof *response + length, METALRAFT_REMOTE_REPLY, number);
  stream_put(remote, response, sizeof *response);
}

static void put_fault(metalraft_remote *remote, uint32_t number) {
  char text[METALRAFT_FAULT_TEXT];
  metalraft_fault_text(&remote->core, text, sizeof text);
  int32_t words[2] = {(int32_t)remote->core.fault.kind, 0};
  uint32_t length = (uint32_t)strlen(text);
  stream_put_frame(remote, (uint32_t)sizeof words + length, METALRAFT_REMOTE_FAULT, number);
  stream_put(remote, words, sizeof words);
  stream_put(remote, text, length);
  stream_put_padding(remote, length);
}

static void put_state(metalraft_remote *remote, const metalraft_core_node *node) {
  stream_put(remote, node->state, METALRAFT_NODE_SIZE);
  stream_put_padding(remote, METALRAFT_NODE_SIZE);
}

static void digest_arena(const metalraft_core_node *node, uint32_t lanes[2]) {
  metalraft_remote_digest digest;
  digest_begin(&digest);
  digest_add(&digest, node->core->instance.memory + node->handle, node->bytes);
  lanes[0] = digest.a;
  lanes[1] = digest.b;
}

static void hello(metalraft_remote *remote) {
  const uint32_t versions[2] = {METALRAFT_REMOTE_PROTOCOL, METALRAFT_NODE_FORMAT_ABI_VERSION};
  const char *interpreter = mr_engine_name();
  uint32_t names = (uint32_t)(strlen(interpreter) + 1 + sizeof export_names + strlen(remote_import_names));
  const reply response = {METALRAFT_STATUS_OK, 0, {0, 0}};
  put_reply(remote, 0, &response, (uint32_t)sizeof versions + METALRAFT_SHA256_BYTES + names);
  stream_put(remote, versions, sizeof versions);
  stream_put(remote, remote->core.sha256, METALRAFT_SHA256_BYTES);
  stream_put(remote, interpreter, (uint32_t)strlen(interpreter));
  stream_put(remote, "\n", 1);
  stream_put(remote, export_names, sizeof export_names - 1);
  stream_put(remote, "\n", 1);
  stream_put(remote, remote_import_names, (uint32_t)strlen(remote_import_names));
  stream_put_padding(remote, names);
}

/* The node of a request; NULL, and the end, if there is none. */
static metalraft_core_node *node_of(metalraft_remote *remote, uint32_t number) {
  if (number < METALRAFT_REMOTE_NODES && remote->nodes[number].remote != NULL) return &remote->nodes[number].node;
  stream_break(remote);
  return NULL;
}

static void create(metalraft_remote *remote, const frame *request) {
  uint32_t words[2];
  metalraft_plan plan;
  uint32_t number = request->node;
  int is_sound = request->length == sizeof words + METALRAFT_PLAN_SIZE && number < METALRAFT_REMOTE_NODES;
  if (!is_sound || remote->nodes[number].remote != NULL) {
    stream_break(remote);
    return;
  }
  metalraft_remote_node *remote_node = &remote->nodes[number];
  metalraft_core_node *node = &remote_node->node;
  stream_take(remote, words, sizeof words);
  stream_take(remote, &plan, METALRAFT_PLAN_SIZE);
  if (metalraft_core_create(&remote->core, node, &plan, &remote_effects, remote_node) == METALRAFT_FAULT) {
    put_fault(remote, number);
    return;
  }
  remote_node->remote = remote;
  remote_node->number = number;
  const reply response = {metalraft_observe(node, words[0]), 0, {0, 0}};
  const uint32_t size[2] = {node->bytes, 0};
  put_reply(remote, number, &response, (uint32_t)sizeof size + METALRAFT_NODE_SIZE);
  stream_put(remote, size, sizeof size);
  put_state(remote, node);
}

/* Takes a call's words, and its bytes into the inbox; returns how many words there are, and -1 if it is no call. */
static int32_t take_call(metalraft_remote *remote, const frame *request, metalraft_core_node *node, uint32_t *function,
                         uint32_t words[METALRAFT_MAX_ARGUMENTS]) {
  uint32_t fixed[2];
  stream_take(remote, fixed, sizeof fixed);
  uint32_t count = fixed[1];
  if (fixed[0] >= METALRAFT_EXPORT_COUNT || count + 3 > METALRAFT_MAX_ARGUMENTS) return -1;
  uint32_t padded = (count + 1) / 2 * 2;
  uint32_t before = (uint32_t)sizeof fixed + padded * (uint32_t)sizeof words[0];
  if (request->length < before || request->length - before > node->inbox_bytes) return -1;
  stream_take(remote, words, padded * (uint32_t)sizeof words[0]);
  uint32_t length = request->length - before;
  stream_take(remote, node->inbox, length);
  stream_take_padding(remote, length);
  *function = fixed[0];
  if (length == 0 && (request->kind & ~(uint32_t)FLAGS) == METALRAFT_REMOTE_CALL) return (int32_t)count;
  words[count] = node->inbox_address;
  words[count + 1] = length;
  return (int32_t)count + 2;
}

static void call(metalraft_remote *remote, const frame *request) {
  uint32_t words[METALRAFT_MAX_ARGUMENTS];
  uint32_t function;
  metalraft_core_node *node = node_of(remote, request->node);
  if (node == NULL) return;
  int32_t count = take_call(remote, request, node, &function, words);
  if (count < 0) {
    stream_break(remote);
    return;
  }
  reply response = {0, 0, {0, 0}};
  response.status = metalraft_core_call(node, (metalraft_export)function, words, (uint32_t)count);
  if (response.status != METALRAFT_FAULT && (request->kind & METALRAFT_REMOTE_CHECK) != 0) {
    response.broken = metalraft_core_call(node, METALRAFT_EXPORT_invariants, NULL, 0);
  }
  if (response.status == METALRAFT_FAULT || response.broken == METALRAFT_FAULT) {
    put_fault(remote, request->node);
    return;
  }
  if ((request->kind & METALRAFT_REMOTE_DIGEST) != 0) digest_arena(node, response.digest);
  put_reply(remote, request->node, &response, METALRAFT_NODE_SIZE);
  put_state(remote, node);
}

static void peek(metalraft_remote *remote, const frame *request) {
  uint32_t range[2];
  metalraft_core_node *node = node_of(remote, request->node);
  if (node == NULL) return;
  stream_take(remote, range, sizeof range);
  if (request->length != sizeof range || range[0] > node->bytes || range[1] > node->bytes - range[0]) {
    stream_break(remote);
    return;
  }
  const reply response = {METALRAFT_STATUS_OK, 0, {0, 0}};
  put_reply(remote, request->node, &response, range[1]);
  stream_put(remote, node->core->instance.memory + node->handle + range[0], range[1]);
  stream_put_padding(remote, range[1]);
}

static void release(metalraft_remote *remote, const frame *request) {
  metalraft_core_node *node = node_of(remote, request->node);
  if (node == NULL) return;
  metalraft_core_release(node);
  remote->nodes[request->node].remote = NULL;
  const reply response = {METALRAFT_STATUS_OK, 0, {0, 0}};
  put_reply(remote, request->node, &response, 0);
}

static void tape(metalraft_remote *remote, const frame *request) {
  uint32_t words[2];
  if (request->length != sizeof words) {
    stream_break(remote);
    return;
  }
  stream_take(remote, words, sizeof words);
  if (words[0] == METALRAFT_REMOTE_TAPE_BEGIN) digest_begin(&remote->tape);
  const reply response = {METALRAFT_STATUS_OK, 0, {remote->tape.a, remote->tape.b}};
  remote->is_taping = 0;
  put_reply(remote, request->node, &response, 0);
  stream_send(remote);
  remote->is_taping = words[0] != METALRAFT_REMOTE_TAPE_END;
}

static void serve(metalraft_remote *remote, const frame *request) {
  switch (request->kind & ~(uint32_t)FLAGS) {
    case METALRAFT_REMOTE_HELLO:
      hello(remote);
      break;
    case METALRAFT_REMOTE_CREATE:
      create(remote, request);
      break;
    case METALRAFT_REMOTE_CALL:
    case METALRAFT_REMOTE_CALL_BYTES:
      call(remote, request);
      break;
    case METALRAFT_REMOTE_PEEK:
      peek(remote, request);
      break;
    case METALRAFT_REMOTE_RELEASE:
      release(remote, request);
      break;
    case METALRAFT_REMOTE_TAPE:
      tape(remote, request);
      break;
    default:
      stream_break(remote);
      break;
  }
}

int metalraft_remote_run(metalraft_remote *remote, const metalraft_core_options *options,
                         const metalraft_remote_stream *stream) {
  memset(remote, 0, sizeof *remote);
  remote->stream = stream;
  int32_t opened = metalraft_core_open(&remote->core, options);
  for (;;) {
    frame request = stream_take_frame(remote);
    if (remote->is_over || request.kind == METALRAFT_REMOTE_QUIT) break;
    if (opened == METALRAFT_STATUS_OK) {
      serve(remote, &request);
    } else {
      stream_skip(remote, request.length);
      stream_take_padding(remote, request.length);
      put_fault(remote, request.node);
    }
    stream_send(remote);
  }
  if (opened == METALRAFT_STATUS_OK) metalraft_core_close(&remote->core);
  return remote->is_broken ? -1 : 0;
}
