/* The calls of metalraft.h that the member's thread carries out for another task. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "kv_machine.h"
#include "replica.h"
#include "wasm_machine.h"
#include "wasm_text.h"

typedef char sizes_agree[METALRAFT_LINE_BYTES == MR_CONSOLE_LINE && METALRAFT_RESPONSE_BYTES == MR_CONSOLE_RESPONSE ? 1 : -1];

typedef struct request {
  replica_call call;
  mr_node *node;
  /* A command, a query, a value or a line; and a key or this member's address. */
  const void *bytes;
  uint32_t length;
  const char *text;
  metalraft_call_kind kind;
  metalraft_reply *reply;
  metalraft_outcome outcome;
} request;

static request *request_of(replica_call *call, mr_console *console) {
  request *own = (request *)(void *)call;
  own->node = console->node;
  return own;
}

static void set_code(request *own, int32_t code) {
  own->reply->code = mr_wasm_public_code(own->node->options.machine, code);
  if (code != 0) own->reply->reason = mr_node_code_text(own->node, code);
}

static void done(void *context, const mr_completion *completion) {
  request *own = context;
  metalraft_reply *reply = own->reply;
  own->outcome = completion->outcome;
  reply->index = completion->index;
  reply->length = completion->length < reply->capacity ? completion->length : reply->capacity;
  if (reply->length > 0) memcpy(reply->result, completion->result, reply->length);
  set_code(own, completion->code);
  if (completion->outcome == METALRAFT_UNKNOWN) reply->reason = "it was lost, or may yet take effect";
  else if (completion->status != METALRAFT_STATUS_OK) reply->reason = mr_status_text(completion->status);
  mr_replica_complete(&own->call);
}

static void complete_if_refused(request *own, int32_t status) {
  const mr_completion refused = {.outcome = METALRAFT_NOT_DONE, .status = status};
  if (status != METALRAFT_STATUS_OK) done(own, &refused);
}

static void clear(metalraft_reply *reply) {
  *reply = (metalraft_reply){.result = reply->result, .capacity = reply->capacity, .reason = ""};
}

static metalraft_outcome perform(request own) {
  metalraft_reply unwanted = {.result = NULL};
  if (own.reply == NULL) own.reply = &unwanted;
  clear(own.reply);
  const char *error = mr_replica_run(&own.call);
  if (error == NULL) return own.outcome;
  own.reply->reason = error;
  return METALRAFT_NOT_DONE;
}

static void run_propose(replica_call *call, mr_console *console) {
  request *own = request_of(call, console);
  complete_if_refused(own, mr_node_submit(own->node, own->bytes, own->length, done, own));
}

metalraft_outcome metalraft_replica_propose(const void *command, uint32_t length, metalraft_reply *reply) {
  return perform((request){.call = {.run = run_propose}, .bytes = command, .length = length, .reply = reply});
}

/* A put; without a value, a delete. The command is made here, on the larger stack. */
static void run_write(replica_call *call, mr_console *console) {
  uint8_t command[MR_NODE_MESSAGE];
  request *own = request_of(call, console);
  if (mr_kv_of(own->node->options.machine) == NULL) {
    call->error = "this member does not run the key-value store: use metalraft_replica_propose";
    mr_replica_complete(call);
    return;
  }
  const uint32_t length = own->bytes == NULL ? mr_kv_encode_delete(command, sizeof command, own->text)
                                             : mr_kv_encode_put(command, sizeof command, own->text, own->bytes, own->length);
  complete_if_refused(own, length == 0 ? METALRAFT_STATUS_TOO_LARGE : mr_node_submit(own->node, command, length, done, own));
}

metalraft_outcome metalraft_store_put(const char *key, const void *value, uint32_t length, metalraft_reply *reply) {
  const void *bytes = length == 0 ? "" : value;
  return perform((request){.call = {.run = run_write}, .bytes = bytes, .length = length, .text = key, .reply = reply});
}

metalraft_outcome metalraft_store_delete(const char *key, metalraft_reply *reply) {
  return perform((request){.call = {.run = run_write}, .text = key, .reply = reply});
}

static void query(request *own) {
  metalraft_buffer result = {own->reply->result, own->reply->capacity, 0};
  set_code(own, mr_node_query(own->node, own->bytes, own->length, &result));
  own->reply->length = result.length;
  own->outcome = METALRAFT_DONE;
}

static void read_done(void *context, const mr_completion *completion) {
  request *own = context;
  if (completion->outcome != METALRAFT_DONE) {
    done(own, completion);
    return;
  }
  query(own);
  mr_replica_complete(&own->call);
}

static void run_read(replica_call *call, mr_console *console) {
  request *own = request_of(call, console);
  complete_if_refused(own, mr_node_read(own->node, METALRAFT_READ_KIND_INDEX, read_done, own));
}

static void run_local(replica_call *call, mr_console *console) {
  query(request_of(call, console));
  mr_replica_complete(call);
}

metalraft_outcome metalraft_replica_query(const void *input, uint32_t length, metalraft_consistency consistency,
                                          metalraft_reply *reply) {
  const bool is_local = consistency == METALRAFT_LOCAL;
  request own = {.call = {.run = is_local ? run_local : run_read}, .bytes = input, .length = length, .reply = reply};
  mr_console *console = mr_replica_own_console();
  if (!is_local || console == NULL) return perform(own);
  if (reply == NULL) return METALRAFT_DONE;
  clear(reply);
  query(request_of(&own.call, console));
  return METALRAFT_DONE;
}

static void run_catch_up(replica_call *call, mr_console *console) {
  request *own = request_of(call, console);
  complete_if_refused(own, mr_node_read(own->node, METALRAFT_READ_KIND_INDEX, done, own));
}

metalraft_outcome metalraft_replica_catch_up(metalraft_reply *reply) { return perform((request){.call = {.run = run_catch_up}, .reply = reply}); }

static void run_is_time_settled(replica_call *call, mr_console *console) {
  request_of(call, console)->outcome = mr_node_is_time_settled(console->node) ? METALRAFT_DONE : METALRAFT_NOT_DONE;
  mr_replica_complete(call);
}

bool metalraft_replica_is_time_settled(void) { return perform((request){.call = {.run = run_is_time_settled}}) == METALRAFT_DONE; }

static void run_machine_version(replica_call *call, mr_console *console) {
  const mr_wasm_machine *wasm = mr_wasm_machine_of(console->node->options.machine);
  if (wasm != NULL) *(uint32_t *)request_of(call, console)->reply->result = wasm->running->version.number;
  mr_replica_complete(call);
}

uint32_t metalraft_replica_machine_version(void) {
  uint32_t version = 0;
  perform((request){.call = {.run = run_machine_version}, .reply = &(metalraft_reply){.result = &version}});
  return version;
}

/* Returns NULL, or the problem. */
static const char *encode(const metalraft_machine *machine, const char *text, metalraft_call_kind kind, metalraft_buffer *bytes) {
  const char *signature = mr_wasm_signature(machine, text);
  if (signature == NULL) return "the machine has no call of that name: help lists its calls";
  if (kind == METALRAFT_CALL_COMMAND && mr_wasm_is_query(signature)) return "that is a query, and this needs a command";
  if (kind != METALRAFT_CALL_COMMAND && !mr_wasm_is_query(signature)) return "that is a command, and this needs a query";
  if (kind == METALRAFT_CALL_BOOL_QUERY && strstr(signature, "-> :bool") == NULL) return "that query returns no bool: add one that does";
  return mr_wasm_encode(machine, text, bytes) ? NULL : "the arguments do not fit the call: help NAME shows its parameters";
}

static void run_encode(replica_call *call, mr_console *console) {
  request *own = request_of(call, console);
  metalraft_buffer bytes = {own->reply->result, own->reply->capacity, 0};
  call->error = encode(own->node->options.machine, own->text, own->kind, &bytes);
  if (call->error == NULL) own->reply->length = bytes.length;
  own->outcome = METALRAFT_DONE;
  mr_replica_complete(call);
}

metalraft_outcome metalraft_replica_encode(const char *text, metalraft_call_kind kind, metalraft_reply *reply) {
  return perform((request){.call = {.run = run_encode}, .text = text, .kind = kind, .reply = reply});
}

static void run_join(replica_call *call, mr_console *console) {
  request *own = request_of(call, console);
  complete_if_refused(own, mr_node_join(own->node, own->bytes, own->text, done, own));
}

metalraft_outcome metalraft_replica_join(const char *address, const char *own_address, metalraft_reply *reply) {
  return perform((request){.call = {.run = run_join}, .bytes = address, .text = own_address, .reply = reply});
}

static void run_create(replica_call *call, mr_console *console) {
  request *own = request_of(call, console);
  complete_if_refused(own, mr_node_create(own->node, own->text, done, own));
}

metalraft_outcome metalraft_replica_create(const char *own_address, metalraft_reply *reply) {
  return perform((request){.call = {.run = run_create}, .text = own_address, .reply = reply});
}

static void print(void *context, const char *line) {
  request *own = context;
  snprintf(own->reply->result, own->reply->capacity, "%s", line);
  mr_replica_complete(&own->call);
}

static void run_line(replica_call *call, mr_console *console) {
  char line[MR_CONSOLE_LINE];
  request *own = request_of(call, console);
  console->print = print;
  console->context = own;
  memcpy(line, own->bytes, own->length + 1);
  mr_console_line(console, line);
}

void metalraft_replica_console(const char *line, char response[METALRAFT_RESPONSE_BYTES]) {
  /* One line at a time: the console has one buffer for its responses. */
  static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
  metalraft_reply reply = {.result = response, .capacity = METALRAFT_RESPONSE_BYTES};
  request own = {.call = {.run = run_line}, .bytes = line, .length = (uint32_t)strlen(line), .reply = &reply};
  const char *error = "the line is too long";
  if (mr_replica_own_console() != NULL) {
    error = mr_replica_run(&own.call);
  } else if (own.length < METALRAFT_LINE_BYTES) {
    pthread_mutex_lock(&lock);
    error = mr_replica_run(&own.call);
    pthread_mutex_unlock(&lock);
  }
  if (error != NULL) snprintf(response, METALRAFT_RESPONSE_BYTES, "refused: %s", error);
}
