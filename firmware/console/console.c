#include "console.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "configuration.h"
#include "kv_machine.h"
#include "peers.h"
#include "wasm_machine.h"
#include "wasm_text.h"

/* The longest result of an untyped query, and the longest call of a typed one. */
#define QUERY_BYTES 256u
/* The longest list of items or calls. A port's serial buffer holds a line of this length. */
#define LIST_BYTES (MR_CONSOLE_LINE - 1)
#define ARRAY_END_BYTES (sizeof ", ... 4096 more]")

/* A response that is being written. It is too long once `used` has reached the size of `text`. */
typedef struct response {
  size_t used;
  char text[MR_CONSOLE_RESPONSE];
} response;

void mr_console_init(mr_console *console, mr_node *node, void (*print)(void *context, const char *line),
                     void *context) {
  memset(console, 0, sizeof *console);
  console->node = node;
  console->print = print;
  console->context = context;
}

__attribute__((format(printf, 2, 3))) static void append(response *line, const char *format, ...) {
  va_list arguments;
  if (line->used >= sizeof line->text) return;
  va_start(arguments, format);
  line->used += (size_t)vsnprintf(line->text + line->used, sizeof line->text - line->used, format, arguments);
  va_end(arguments);
}

static void begin(response *line, const char *tag) {
  line->used = 0;
  append(line, "%s%s", tag, tag[0] == '\0' ? "" : " ");
}

/* Appends bytes as text that stays one line. */
static void append_bytes(void *line, const uint8_t *bytes, uint32_t length) {
  for (uint32_t i = 0; i < length; i++) {
    const int is_control = bytes[i] < ' ' ? bytes[i] != '\t' : bytes[i] == 0x7f;
    append(line, is_control ? "\\x%02x" : "%c", bytes[i]);
  }
}

static mr_wasm_printer printer_of(response *line) { return (mr_wasm_printer){append_bytes, line}; }

/* Appends the items that fit the line, and the number of the others. */
static void append_array(response *line, const metalraft_machine *machine, const char *signature, mr_wasm_span items) {
  const mr_wasm_printer out = printer_of(line);
  unsigned shown = 0, hidden = 0;
  append(line, "[");
  while (items.length > 0) {
    const size_t start = line->used;
    if (shown > 0) append(line, ", ");
    mr_wasm_print_value(machine, signature, &items, hidden == 0 ? &out : NULL);
    const int fits = hidden == 0 && line->used + ARRAY_END_BYTES <= LIST_BYTES;
    if (!fits) line->used = start;
    shown += (unsigned)fits;
    hidden += (unsigned)!fits;
  }
  if (hidden > 0) append(line, "%s... %u more", shown > 0 ? ", " : "", hidden);
  append(line, "]");
}

static void append_output(response *line, const metalraft_machine *machine, const char *signature, mr_wasm_span result) {
  const mr_wasm_printer out = printer_of(line);
  if (signature == NULL) append_bytes(line, result.bytes, result.length);
  else if (mr_wasm_returns_array(signature)) append_array(line, machine, signature, result);
  else mr_wasm_print_value(machine, signature, &result, &out);
}

static void respond(mr_console *console, const char *tag, const char *start, const char *text) {
  response line;
  begin(&line, tag);
  append(&line, "%s%s", start, text);
  console->print(console->context, line.text);
}

static void refuse(mr_console *console, const char *tag, const char *reason) { respond(console, tag, "refused: ", reason); }

static void respond_with(mr_console *console, const char *tag, int32_t status) {
  if (status == METALRAFT_STATUS_OK) respond(console, tag, "ok", "");
  else refuse(console, tag, mr_status_text(status));
}

static const mr_kv *store_of(const mr_console *console) { return mr_kv_of(console->node->options.machine); }

static int is_typed(const metalraft_machine *machine) { return machine->extension != NULL && machine->extension->status->is_typed; }

#define CLUSTER_COMMANDS "transfer ID, add ID ADDRESS, learner ID ADDRESS, remove ID, create, join [ADDRESS]"

/* Says which argument of a call is wrong, or else which calls there are. */
static void append_usage(response *line, const metalraft_machine *machine, const char *text) {
  const char *signature = mr_wasm_signature(machine, text);
  const mr_wasm_printer out = printer_of(line);
  if (signature == NULL) {
    append(line, "refused: there are ");
    mr_wasm_print_names(machine, &out);
    append(line, "local QUERY, help, status, members, %s", CLUSTER_COMMANDS);
  } else {
    append(line, "refused: the arguments do not fit the %s ", mr_wasm_is_query(signature) ? "query" : "command");
    mr_wasm_print_usage(machine, signature, 0, &out);
    append(line, ": ");
    mr_wasm_print_misfit(machine, text, &out);
  }
}

/* Takes a request; NULL after an error if there is none. */
static mr_console_request *open_request(mr_console *console, const char *tag) {
  for (unsigned i = 0; i < MR_NODE_PENDING; i++) {
    mr_console_request *request = &console->requests[i];
    if (request->console != NULL) continue;
    request->console = console;
    snprintf(request->tag, sizeof request->tag, "%s", tag);
    return request;
  }
  respond_with(console, tag, METALRAFT_STATUS_BUSY);
  return NULL;
}

/* Frees a request, and returns its console. Its tag and key stay until the next line. */
static mr_console *close_request(mr_console_request *request) {
  mr_console *console = request->console;
  request->console = NULL;
  return console;
}

static void close_if_refused(mr_console_request *request, int32_t status) {
  if (status != METALRAFT_STATUS_OK) respond_with(close_request(request), request->tag, status);
}

static void command_done(void *context, const mr_completion *completion) {
  mr_console_request *request = context;
  mr_console *console = close_request(request);
  const int is_ok = completion->code == 0 || (store_of(console) != NULL && completion->code == MR_KV_ABSENT);
  response line;
  begin(&line, request->tag);
  if (completion->outcome == METALRAFT_UNKNOWN) {
    append(&line, "unknown: it was lost, or may yet take effect");
  } else if (completion->status != METALRAFT_STATUS_OK) {
    append(&line, "refused: %s", mr_status_text(completion->status));
  } else if (!is_ok) {
    append(&line, "refused: %s", mr_node_code_text(console->node, completion->code));
  } else {
    append(&line, "ok %llu%s", (unsigned long long)completion->index, completion->length == 0 ? "" : " ");
    append_output(&line, console->node->options.machine, request->signature, (mr_wasm_span){completion->result, completion->length});
  }
  console->print(console->context, line.text);
}

static void propose(mr_console *console, const char *tag, const void *command, uint32_t length, const char *signature) {
  mr_console_request *request = open_request(console, tag);
  if (request == NULL) return;
  request->signature = signature;
  close_if_refused(request, mr_node_submit(console->node, command, length, command_done, request));
}

/* Returns 0 if the text is no command of the typed machine. */
__attribute__((noinline)) static int propose_call(mr_console *console, const char *tag, const char *text) {
  const metalraft_machine *machine = console->node->options.machine;
  uint8_t bytes[MR_CONSOLE_LINE];
  metalraft_buffer call = {bytes, sizeof bytes, 0};
  if (!mr_wasm_encode(machine, text, &call)) return 0;
  propose(console, tag, bytes, call.length, mr_wasm_signature(machine, text));
  return 1;
}

/* `put`; without a value, `delete`. Not inlined, as some below: the other commands do without its buffer. */
__attribute__((noinline)) static void write_key(mr_console *console, const char *tag, const char *key, const char *value) {
  uint8_t command[MR_CONSOLE_LINE + 16];
  const uint32_t length = value == NULL
                              ? mr_kv_encode_delete(command, sizeof command, key)
                              : mr_kv_encode_put(command, sizeof command, key, (const uint8_t *)value, (uint32_t)strlen(value));
  if (length == 0) refuse(console, tag, "a key, and what fits a line");
  else propose(console, tag, command, length, NULL);
}

static void append_value(response *line, const mr_kv *kv, const char *key) {
  const size_t start = line->used;
  const uint8_t *value;
  uint32_t length;
  uint64_t index;
  if (!mr_kv_get(kv, (const uint8_t *)key, (uint32_t)strlen(key), &value, &length, &index)) {
    append(line, "none");
    return;
  }
  append(line, "value %llu ", (unsigned long long)index);
  append_bytes(line, value, length);
  if (line->used < sizeof line->text) return;
  line->used = start;
  append(line, "refused: the value has %lu bytes, too many for a line: read it on a server", (unsigned long)length);
}

__attribute__((noinline)) static void append_result(response *line, mr_node *node, const char *query) {
  const size_t start = line->used;
  uint8_t bytes[QUERY_BYTES];
  metalraft_buffer buffer = {bytes, sizeof bytes, 0};
  const metalraft_machine *machine = node->options.machine;
  const char *signature = mr_wasm_signature(machine, query);
  if (signature != NULL && !mr_wasm_is_query(signature)) {
    append(line, "refused: that is a command, and no query");
    return;
  }
  if (is_typed(machine) && !mr_wasm_encode(machine, query, &buffer)) {
    append_usage(line, machine, query);
    return;
  }
  mr_wasm_span result = {bytes, buffer.length};
  const int32_t code = signature != NULL ? mr_wasm_query(machine, result, &result)
                                         : mr_node_query(node, (const uint8_t *)query, (uint32_t)strlen(query), &buffer);
  if (signature == NULL) result.length = buffer.length;
  if (code == 0) {
    append(line, "value ");
    append_output(line, machine, signature, result);
  }
  if (code == 0 && line->used < sizeof line->text) return;
  line->used = start;
  append(line, "refused: %s", code == 0 ? "the result is too long for a line" : mr_node_code_text(node, code));
}

__attribute__((noinline)) static void show(mr_console *console, const char *tag, const char *key) {
  response line;
  begin(&line, tag);
  if (store_of(console) != NULL) append_value(&line, store_of(console), key);
  else append_result(&line, console->node, key);
  console->print(console->context, line.text);
}

static void read_done(void *context, const mr_completion *completion) {
  mr_console_request *request = context;
  mr_console *console = close_request(request);
  if (completion->outcome == METALRAFT_DONE) show(console, request->tag, request->key);
  else respond_with(console, request->tag, completion->status);
}

static void read_key(mr_console *console, const char *tag, const char *key) {
  if (strlen(key) >= MR_CONSOLE_KEY) {
    respond(console, tag, store_of(console) != NULL ? "refused: get takes keys" : "refused: query takes texts",
            " of at most 63 bytes: local takes longer ones");
    return;
  }
  mr_console_request *request = open_request(console, tag);
  if (request == NULL) return;
  memcpy(request->key, key, strlen(key) + 1);
  close_if_refused(request, mr_node_read(console->node, METALRAFT_READ_KIND_INDEX, read_done, request));
}

__attribute__((noinline)) static void show_status(mr_console *console, const char *tag) {
  response line;
  begin(&line, tag);
  mr_node_status(console->node, line.text + line.used);
  console->print(console->context, line.text);
}

__attribute__((noinline)) static void show_members(mr_console *console, const char *tag) {
  const metalraft_node *state = console->node->core.state;
  response line;
  begin(&line, tag);
  for (uint32_t i = 0; i < state->members; i++) {
    const uint8_t *member = mr_configuration_at((const uint8_t *)state + state->configuration_offset, i);
    const uint8_t *located = mr_node_located(console->node, member);
    append(&line, "%s%lu %s %.*s", i == 0 ? "" : ", ", (unsigned long)mr_member_id(member),
           (mr_member_roles(member) & METALRAFT_MEMBER_ROLE_LEARNER) != 0 ? "learner" : "voter",
           (int)mr_member_address_length(located), (const char *)mr_member_address(located));
  }
  console->print(console->context, line.text);
}

/* Parses an id. Returns whether the text is a number that may be one. */
static int read_id(const char *text, uint32_t *id) {
  uint64_t number = 0;
  const char *at = text;
  for (; *at >= '0' && *at <= '9' && number <= UINT32_MAX; at++) number = number * 10 + (uint64_t)(*at - '0');
  *id = (uint32_t)number;
  return at != text && *at == '\0' && number <= UINT32_MAX;
}

static void trim_end(char *text) {
  size_t length = strlen(text);
  while (length > 0 && text[length - 1] == ' ') text[--length] = '\0';
}

/* Cuts the first word off; what is left begins after the blank. */
static char *cut_word(char **rest) {
  char *word = *rest;
  char *end = word + strcspn(word, " ");
  *rest = *end == '\0' ? end : end + 1;
  *end = '\0';
  return word;
}

/* Refuses an address that cannot be a member's. Returns whether it can. */
static int check_address(mr_console *console, const char *tag, const char *address) {
  if (strlen(address) > console->node->options.plan.address_bytes) {
    refuse(console, tag, "the address is longer than the plan's address_bytes: build all boards with more METALRAFT_BOARD_ADDRESS");
    return 0;
  }
  if (mr_peers_is_address(address)) return 1;
  refuse(console, tag, "an address is HOST:PORT, that of a server HOST:PORT,http=HOST:PORT");
  return 0;
}

/* transfer, remove, add and learner: an id, and the address of a node that is new. */
static void change(mr_console *console, const char *tag, const char *verb, char *rest) {
  mr_node *node = console->node;
  uint32_t id = 0;
  trim_end(rest);
  const int is_transfer = strcmp(verb, "transfer") == 0;
  const int is_new = verb[0] == 'a' || verb[0] == 'l';
  const char *text = is_new ? cut_word(&rest) : rest;
  /* Without an id, or with 0, the leader chooses its successor. */
  const int is_open = is_transfer && *text == '\0';
  if (!is_open && (!read_id(text, &id) || (id == 0 && !is_transfer))) {
    refuse(console, tag, "an id is a number from 1 to 4294967295");
  } else if (is_transfer) {
    respond_with(console, tag, metalraft_transfer(&node->core, node->platform->now(node->platform->context), id));
  } else if (!is_new) {
    const int32_t status = mr_node_remove(node, id);
    if (status != METALRAFT_STATUS_NO_QUORUM) respond_with(console, tag, status);
    else
      refuse(console, tag,
             "the cluster would lose its majority: first switch on or remove the voters that do not respond");
  } else if (check_address(console, tag, rest)) {
    respond_with(console, tag, mr_node_add(node, id, rest, verb[0] == 'a'));
  }
}

static void join_done(void *context, const mr_completion *completion) {
  mr_console_request *request = context;
  mr_console *console = close_request(request);
  if (completion->outcome != METALRAFT_UNKNOWN) respond_with(console, request->tag, completion->status);
  else respond(console, request->tag, "unknown: ", "no leader has confirmed it. Check the key and that a majority is on, and try again");
}

/* Takes a request for `join` or `create`; NULL after an error. */
static mr_console_request *open_join(mr_console *console, const char *tag, const char *own) {
  if (console->node->core.state->members != 0) {
    respond_with(console, tag, MR_STATUS_IS_MEMBER);
  } else if (own == NULL || strncmp(own, "0.0.0.0:", 8) == 0) {
    refuse(console, tag, "this node does not know its own address: type join ADDRESS OWN_ADDRESS, or create OWN_ADDRESS");
  } else if (check_address(console, tag, own)) {
    return open_request(console, tag);
  }
  return NULL;
}

static void join(mr_console *console, const char *tag, char *rest) {
  trim_end(rest);
  const char *address = rest[0] != '\0' ? cut_word(&rest) : NULL;
  const char *own = rest[0] != '\0' ? rest : console->own_address;
  if (address != NULL && !check_address(console, tag, address)) return;
  mr_console_request *request = open_join(console, tag, own);
  if (request != NULL) close_if_refused(request, mr_node_join(console->node, address, own, join_done, request));
}

static void create(mr_console *console, const char *tag, char *rest) {
  trim_end(rest);
  const char *own = rest[0] != '\0' ? rest : console->own_address;
  mr_console_request *request = open_join(console, tag, own);
  if (request != NULL) close_if_refused(request, mr_node_create(console->node, own, join_done, request));
}

static int is_word(const char *word, const char *wanted) { return strcmp(word, wanted) == 0; }

static void store_line(mr_console *console, const char *tag, const char *verb, char *rest) {
  if (is_word(verb, "put")) {
    const char *key = cut_word(&rest);
    write_key(console, tag, key, rest);
  } else if (is_word(verb, "delete")) write_key(console, tag, rest, NULL);
  else if (is_word(verb, "get")) read_key(console, tag, rest);
  else refuse(console, tag, "there are status, members, put KEY VALUE, delete KEY, get KEY, local KEY, " CLUSTER_COMMANDS);
}

__attribute__((noinline)) static void show_usage(mr_console *console, const char *tag, const char *text) {
  response line;
  begin(&line, tag);
  append_usage(&line, console->node->options.machine, text);
  console->print(console->context, line.text);
}

/* `help NAME` shows one call. `help` lists all, with their parameters if the line has room for them. */
__attribute__((noinline)) static void show_help(mr_console *console, const char *tag, const char *name) {
  const metalraft_machine *machine = console->node->options.machine;
  const char *signature = mr_wasm_signature(machine, name);
  response line;
  const mr_wasm_printer out = printer_of(&line);
  for (int is_long = 1; is_long >= 0; is_long--) {
    begin(&line, tag);
    if (signature != NULL) mr_wasm_print_usage(machine, signature, is_long, &out);
    else mr_wasm_print_calls(machine, is_long, &out);
    if (signature == NULL) append(&line, "; also help CALL, local QUERY, status, members, %s", CLUSTER_COMMANDS);
    if (line.used <= LIST_BYTES) break;
  }
  line.text[LIST_BYTES] = '\0';
  console->print(console->context, line.text);
}

static void call_line(mr_console *console, const char *tag, const char *text) {
  const char *signature = mr_wasm_signature(console->node->options.machine, text);
  if (signature != NULL && mr_wasm_is_query(signature)) read_key(console, tag, text);
  else if (!propose_call(console, tag, text)) show_usage(console, tag, text);
}

static int begins_with(const char *text, const char *word) {
  return strcspn(text, " ") == strlen(word) && memcmp(text, word, strlen(word)) == 0;
}

/* Whether a line is a call of a typed machine. A machine's `remove 3` must not remove a member, on either side of a switch. Tools rely
 * on the words below. */
static int is_call(const mr_console *console, const char *text) {
  const int adds_member = (begins_with(text, "add") || begins_with(text, "learner") || begins_with(text, "join")) && strchr(text, ':') != NULL;
  const int becomes_member = console->node->running && console->node->core.state->members == 0 &&
                             (begins_with(text, "create") || begins_with(text, "join"));
  const int is_own = adds_member || becomes_member || strcmp(text, "status") == 0 || strcmp(text, "members") == 0;
  return !is_own && mr_wasm_file_has_call(console->node->options.machine, text);
}

static void machine_line(mr_console *console, const char *tag, const char *verb, const char *rest) {
  const int has_calls = is_typed(console->node->options.machine);
  if (has_calls && is_word(verb, "help")) show_help(console, tag, rest);
  else if (has_calls && !is_word(verb, "query")) call_line(console, tag, is_word(verb, "propose") ? rest : "");
  else if (is_word(verb, "propose")) propose(console, tag, rest, (uint32_t)strlen(rest), NULL);
  else if (is_word(verb, "query")) read_key(console, tag, rest);
  else refuse(console, tag, "there are status, members, propose TEXT, query TEXT, local TEXT, " CLUSTER_COMMANDS);
}

void mr_console_line(mr_console *console, char *line) {
  char *rest = line;
  const char *tag = line[0] == '#' ? cut_word(&rest) : "";
  const int calls = is_call(console, rest);
  if (!calls && begins_with(rest, "cluster")) cut_word(&rest);
  const char *verb = calls ? "propose" : cut_word(&rest);
  const int is_change = is_word(verb, "transfer") || is_word(verb, "remove") || is_word(verb, "add") || is_word(verb, "learner");
  if (strlen(tag) >= MR_CONSOLE_TAG) refuse(console, tag, "a tag has at most 15 characters");
  else if (!console->node->running) respond_with(console, tag, METALRAFT_STATUS_STOPPED);
  else if (calls && !is_typed(console->node->options.machine)) refuse(console, tag, "the cluster has not switched to that machine yet");
  else if (is_word(verb, "status")) show_status(console, tag);
  else if (is_word(verb, "members")) show_members(console, tag);
  else if (is_change) change(console, tag, verb, rest);
  else if (is_word(verb, "join")) join(console, tag, rest);
  else if (is_word(verb, "create")) create(console, tag, rest);
  else if (is_word(verb, "local")) show(console, tag, rest);
  else if (store_of(console) != NULL) store_line(console, tag, verb, rest);
  else machine_line(console, tag, verb, rest);
}
