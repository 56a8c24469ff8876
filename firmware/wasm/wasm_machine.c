/*
 * A .wasm file as a machine (docs/reference/wasm-interface.md). host/boards/board-machine.ts is the same on V8.
 *
 * The file checks its own bounds and counts its own steps, so it traps at the same instruction on every engine. A copy of the
 * state is kept beside it: a query and a command that traps are undone from the copy, and a snapshot is the copy.
 *
 * A file may hold the previous machine too. Only one module is open at a time, because an interpreter keeps its code in RAM. The
 * start opens each once, so the pool is known to hold either. A deployed file is opened once before it becomes the next machine.
 * The pool has the same blocks at that trial as at the switch, even after a restart, so an accepted file has room.
 */
#include "wasm_machine.h"

#include <stdio.h>
#include <string.h>

#include "bytes.h"

enum {
  AT_ARRAY = 0,
  AT_CODE = 4,
  AT_INDEX = 8,
  AT_INPUT_LENGTH = 16,
  AT_OUTPUT_LENGTH = 20,
  AT_INPUT = 32,
  INPUT_BYTES = 1024,
  AT_OUTPUT = AT_INPUT + INPUT_BYTES,
  OUTPUT_BYTES = 256,
  ARRAY_BYTES = 4096,
  PAGE_BYTES = 4096,
  /* In the state of a typed machine. */
  STATE_TIME = 0,
  STATE_DUE = 8,
  STATE_TIMERS = 504,
  TIMER_BYTES = 24,
  COPY_BYTES = 6
};

/* Enough for the calls that `metalraft machine build` allows. A file with many constants requests more. */
#ifndef METALRAFT_MACHINE_STACK_BYTES
#define METALRAFT_MACHINE_STACK_BYTES 4096u
#endif
/* A frame takes up to half of the stack, and a port may address its operands with 16 signed bits. */
#define MAX_REQUESTED_STACK 65536u

enum { TRAPPED = 1, INPUT_TOO_LONG = 2, RESULT_TOO_LONG = 3, STILL_DUE = 6, MALFORMED = 7, UNKNOWN_CALL = 8, FIRST_KEY = 1 << 30 };
enum { NOT_A_MACHINE = -1, ENGINE_FAILED = -2, OTHER_SNAPSHOT = -3, OTHER_SWITCH = -4, NO_ROOM = -5 };

static int is_typed(const mr_wasm_file *file) { return file->calls.length > 0; }

static uint8_t *live_state(const mr_wasm_machine *wasm) { return wasm->instance.memory + MR_WASM_STATE; }

static void undo(mr_wasm_machine *wasm) { memcpy(live_state(wasm), wasm->state, wasm->running->state_bytes); }

static uint64_t last_due(const mr_wasm_machine *wasm) {
  uint64_t latest = 0;
  uint32_t at = STATE_TIMERS;
  for (uint32_t left = wasm->running->timer_count; left > 0 && at + TIMER_BYTES <= wasm->running->state_bytes; left--) {
    const uint64_t due = mr_get_u64(wasm->state + at);
    if (due < INT64_MAX && due > latest) latest = due;
    at += TIMER_BYTES;
  }
  return latest;
}

static void save(mr_wasm_machine *wasm) {
  const int has_time = is_typed(wasm->running);
  memcpy(wasm->state, live_state(wasm), wasm->running->state_bytes);
  const uint64_t due = has_time ? mr_get_u64(wasm->state + STATE_DUE) : UINT64_MAX;
  wasm->status = (metalraft_machine_status){
      .is_typed = has_time,
      .next = wasm->running == wasm->newest ? NULL : wasm->newest_name,
      .time = has_time ? mr_get_u64(wasm->state + STATE_TIME) : 0,
      .due = due < INT64_MAX ? due : UINT64_MAX,
      .last_due = last_due(wasm),
      .reads_date = wasm->running->format >= MR_WASM_DATE_FORMAT,
  };
}

static void write_name(char name[MR_WASM_NAME], const mr_wasm_file *file) {
  strcpy(name, "wasm ");
  mr_sha256_hex(file->version.sha256, name + strlen(name));
}

static const mr_wasm_file *file_of(const mr_version *version) { return (const mr_wasm_file *)(const void *)version; }

/* Without a file, the image's is next if it takes over from the running machine. */
static void name_next(mr_wasm_machine *wasm, const mr_wasm_file *file) {
  if (file == NULL) file = mr_version_is(wasm->image->version.previous, wasm->running->version.sha256) ? wasm->image : wasm->running;
  wasm->newest = file;
  wasm->versions.running = &wasm->running->version;
  wasm->versions.next = &file->version;
  write_name(wasm->newest_name, file);
  wasm->status.next = file == wasm->running ? NULL : wasm->newest_name;
}

/* After another machine has become the running one. */
static void save_and_plan(mr_wasm_machine *wasm) {
  name_next(wasm, NULL);
  save(wasm);
}

static void identify(const uint8_t *bytes, uint32_t length, uint8_t sha256[MR_SHA256_BYTES]) {
  mr_wasm_identity((mr_wasm_span){bytes, length}, sha256);
}

static const mr_version *find(void *context, const uint8_t sha256[MR_SHA256_BYTES]) {
  const mr_wasm_machine *wasm = context;
  const mr_version *found = NULL;
  for (unsigned i = 0; i < MR_WASM_FILES; i++) {
    const mr_version *each = &wasm->files[i].version;
    if (each->number != 0 && mr_version_is(each, sha256) && (found == NULL || each->length > found->length)) found = each;
  }
  return found;
}

/* The same for a snapshot; or for a switch, whose migration is only in the whole file. */
static const mr_wasm_file *require(mr_wasm_machine *wasm, const uint8_t sha256[MR_SHA256_BYTES], int needs_whole) {
  const mr_wasm_file *file = mr_version_is(&wasm->running->version, sha256) ? wasm->running : file_of(find(wasm, sha256));
  if (needs_whole && file != NULL && file != wasm->running && file->version.length == 0) file = NULL;
  wasm->versions.missing = file == NULL ? memcpy(wasm->missing, sha256, MR_SHA256_BYTES) : NULL;
  return file;
}

static const mr_version *set_slot(void *context, uint32_t slot, const uint8_t *bytes, uint32_t length) {
  mr_wasm_machine *wasm = context;
  mr_wasm_file *pair = wasm->files + 2 * (1 + slot);
  const uint32_t read = mr_wasm_file_read(pair, bytes, length);
  const uint32_t count = read > 0 && pair[read - 1].version.lineage == wasm->image->version.lineage ? read : 0;
  pair[0].version.slot = pair[1].version.slot = slot;
  memset(pair + count, 0, (2 - count) * sizeof *pair);
  return count == 0 ? NULL : &pair[count - 1].version;
}

static uint32_t larger_of(uint32_t one, uint32_t other) { return one > other ? one : other; }

/* Only WAMR's fast interpreter keeps constants on the stack. */
static uint32_t stack_for(const mr_wasm_file *file) {
  const int is_fast = strcmp(mr_engine_name(), "fast") == 0 || strcmp(mr_engine_name(), "hybrid") == 0;
  return larger_of(METALRAFT_MACHINE_STACK_BYTES, is_fast ? file->stack_bytes : 0);
}

/* Replaces the open module. The new one has its initial state. */
static int32_t open_module(mr_wasm_machine *wasm, const mr_wasm_file *file) {
  const mr_instance_options options = {file->module.bytes, file->module.length, file->version.sha256,
                                       stack_for(file), 0};
  mr_instance_close(&wasm->instance);
  wasm->running = file;
  write_name(wasm->name, file);
  if (options.stack_bytes > larger_of(METALRAFT_MACHINE_STACK_BYTES, MAX_REQUESTED_STACK)) return NO_ROOM;
  if (mr_instance_open(&wasm->instance, &options, wasm->error) != 0) {
    return strstr(wasm->error, "allocate") != NULL || strstr(wasm->error, "no room") != NULL ? NO_ROOM : ENGINE_FAILED;
  }
  wasm->apply = mr_instance_function(&wasm->instance, "apply");
  wasm->query = mr_instance_function(&wasm->instance, "query");
  return wasm->apply == NULL || wasm->query == NULL || wasm->instance.memory_bytes < file->memory_bytes ? NOT_A_MACHINE : 0;
}

static void stop(void *context) {
  mr_wasm_machine *wasm = context;
  mr_instance_close(&wasm->instance);
  mr_engine_free(wasm->state);
  wasm->state = NULL;
}

/* Closes the module, so that the state's copy changes its size in place. It keeps room for the image's machines. */
static int32_t resize_state(mr_wasm_machine *wasm, uint32_t bytes) {
  const uint32_t capacity = larger_of(bytes, wasm->machine.max_snapshot_bytes - MR_SHA256_BYTES);
  mr_instance_close(&wasm->instance);
  uint8_t *state = mr_engine_resize(wasm->state, capacity);
  if (state == NULL) return NO_ROOM;
  wasm->state = state;
  wasm->state_capacity = capacity;
  return 0;
}

static int32_t start(void *context) {
  mr_wasm_machine *wasm = context;
  if (wasm->image == NULL) return NOT_A_MACHINE;
#if METALRAFT_RESERVES_MEMORY
  /* WAMR asks for whole pages. At least half a page is left for later versions, as host/cli/machine/room.ts expects. */
  const uint32_t memory_bytes = larger_of(wasm->image->memory_bytes, wasm->files[0].memory_bytes) + PAGE_BYTES / 2;
  mr_engine_reserve((memory_bytes + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES);
#endif
  for (uint32_t slot = 0; slot < MR_SLOTS; slot++) set_slot(wasm, slot, NULL, 0);
  wasm->versions.missing = NULL;
  wasm->state_capacity = wasm->machine.max_snapshot_bytes - MR_SHA256_BYTES;
  wasm->state = mr_engine_allocate(wasm->state_capacity);
  if (wasm->state == NULL) return NO_ROOM;
  int32_t code = open_module(wasm, wasm->image);
  if (code == 0 && wasm->image != wasm->files) code = open_module(wasm, wasm->files);
  if (code == 0) save_and_plan(wasm);
  else stop(wasm);
  return code;
}

/* Opens a file and then the running one again, beside a copy of the state that has room for both. */
static int32_t try_file(mr_wasm_machine *wasm, const mr_wasm_file *file) {
  const mr_wasm_file *running = wasm->running;
  const uint32_t capacity = wasm->state_capacity;
  int32_t code = resize_state(wasm, larger_of(file->state_bytes, running->state_bytes));
  if (code == 0) code = open_module(wasm, file);
  if (code == 0) code = open_module(wasm, running);
  if (code != 0) {
    const int32_t reopened = resize_state(wasm, capacity) == 0 ? open_module(wasm, running) : NO_ROOM;
    if (reopened != 0) return reopened;
  }
  undo(wasm);
  return code == 0 ? 0 : code == NO_ROOM ? MR_VERSION_NO_ROOM : MR_VERSION_INVALID;
}

static int32_t set_next(void *context, const mr_version *version) {
  mr_wasm_machine *wasm = context;
  const mr_wasm_file *file = file_of(version);
  const int32_t code = file == NULL || file == wasm->image || file == wasm->newest ? 0 : try_file(wasm, file);
  if (code == 0) name_next(wasm, file);
  return code;
}

static int32_t code_left(const mr_wasm_machine *wasm) {
  const int32_t code = (int32_t)mr_get_u32(wasm->instance.memory + AT_CODE);
  return wasm->running->format > 1 && code > 0 ? code : 0;
}

/* Calls an export, which is given `code`. Returns 0 if it returns with at most `limit` bytes of output. */
static int32_t call(mr_wasm_machine *wasm, void *function, int32_t code, uint64_t index, mr_wasm_span input, uint32_t limit) {
  const uint32_t heap = MR_WASM_STATE + wasm->running->state_bytes;
  uint8_t *memory = wasm->instance.memory;
  uint32_t words[2];
  if (function == NULL) return NOT_A_MACHINE;
  if (input.length > INPUT_BYTES) return INPUT_TOO_LONG;
  memset(memory, 0, MR_WASM_STATE);
  memset(memory + heap, 0, wasm->running->memory_bytes - heap);
  mr_put_u32(memory + AT_CODE, (uint32_t)code);
  mr_put_u64(memory + AT_INDEX, index);
  mr_put_u32(memory + AT_INPUT_LENGTH, input.length);
  if (input.length > 0) memcpy(memory + AT_INPUT, input.bytes, input.length);
  const mr_call_result called = mr_instance_call(&wasm->instance, function, words, 0, wasm->error);
  if (called == MR_CALL_RETURNED) return mr_get_u32(memory + AT_OUTPUT_LENGTH) > limit ? TRAPPED : 0;
  if (called != MR_CALL_TRAPPED) return ENGINE_FAILED;
  return code_left(wasm) != 0 ? code_left(wasm) : TRAPPED;
}

static mr_wasm_span output_at(const mr_wasm_machine *wasm, uint32_t address) {
  return (mr_wasm_span){wasm->instance.memory + address, mr_get_u32(wasm->instance.memory + AT_OUTPUT_LENGTH)};
}

/* The outcome of a call that has returned. */
static int32_t take_result(const mr_wasm_machine *wasm, mr_wasm_span output, metalraft_buffer *result) {
  if (output.length > result->capacity) return RESULT_TOO_LONG;
  if (output.length > 0) memcpy(result->bytes, output.bytes, output.length);
  result->length = output.length;
  return is_typed(wasm->running) ? code_left(wasm) : 0;
}

/* Opens the newest module, and makes its state from the copy, which stays that of the previous machine. */
static int32_t migrate(mr_wasm_machine *wasm) {
  const mr_wasm_span copies = wasm->newest->copies;
  const uint32_t old_bytes = wasm->running->state_bytes;
  if (!mr_version_is(wasm->newest->version.previous, wasm->running->version.sha256)) return OTHER_SWITCH;
  const int32_t code = open_module(wasm, wasm->newest);
  if (code != 0) return code;
  for (uint32_t at = 0; at + COPY_BYTES <= copies.length; at += COPY_BYTES) {
    const uint32_t from = mr_get_u16(copies.bytes + at);
    const uint32_t to = mr_get_u16(copies.bytes + at + 2);
    const uint32_t bytes = mr_get_u16(copies.bytes + at + 4);
    if (from + bytes > old_bytes || to + bytes > wasm->newest->state_bytes) return NOT_A_MACHINE;
    memcpy(live_state(wasm) + to, wasm->state + from, bytes);
  }
  void *function = mr_instance_function(&wasm->instance, "migrate");
  return function == NULL ? 0 : call(wasm, function, 0, 0, (mr_wasm_span){NULL, 0}, METALRAFT_RESULT_BYTES);
}

static int32_t rehearse(void *context, uint64_t index, uint8_t entry[METALRAFT_SWITCH_BYTES]) {
  mr_wasm_machine *wasm = context;
  const mr_wasm_file *running = wasm->running;
  const int32_t code = migrate(wasm);
  const int32_t reopened = open_module(wasm, running);
  if (reopened != 0) return reopened;
  undo(wasm);
  mr_switch_write(entry, index, wasm->newest->version.sha256);
  return code;
}

/* The leader has rehearsed it on the state before the index that it names. At any other index it does nothing. */
static int32_t apply_switch(mr_wasm_machine *wasm, uint64_t index, const uint8_t *entry) {
  if (mr_get_u64(entry + MR_SWITCH_INDEX) != index) return MALFORMED;
  const mr_wasm_file *file = require(wasm, entry + MR_SWITCH_SHA256, 1);
  if (file == NULL || file == wasm->running) return OTHER_SWITCH;
  int32_t code = set_next(wasm, &file->version);
  if (code == MR_VERSION_NO_ROOM) return NO_ROOM;
  if (code == 0) code = migrate(wasm);
  if (code == 0) save_and_plan(wasm);
  return code > 0 ? OTHER_SWITCH : code;
}

static int32_t apply(void *context, uint64_t index, const uint8_t *command, uint32_t length, metalraft_buffer *result) {
  mr_wasm_machine *wasm = context;
  const mr_wasm_span input = {command, length};
  if (mr_is_switch(command, length)) return apply_switch(wasm, index, command);
  int32_t code = call(wasm, wasm->apply, 0, index, input, METALRAFT_RESULT_BYTES);
  if (code > 0 && is_typed(wasm->running)) {
    /* The wrapper keeps the code, so that a repeat is refused too. */
    undo(wasm);
    code = call(wasm, mr_instance_function(&wasm->instance, "refuse"), code, index, input, METALRAFT_RESULT_BYTES);
  }
  if (code == 0) save(wasm);
  else undo(wasm);
  return code == 0 ? take_result(wasm, output_at(wasm, AT_OUTPUT), result) : code;
}

/* Whether a typed call comes too early: a previous machine of interface 1 would take it for one of its own. */
static int is_early(const mr_wasm_machine *wasm, const uint8_t *input, uint32_t length) {
  return !is_typed(wasm->running) && length >= 4 && mr_wasm_find_row(wasm->newest->calls, mr_get_u32(input)) != NULL;
}

static int32_t admit(void *context, const uint8_t *command, uint32_t length) {
  const mr_wasm_machine *wasm = context;
  if (is_early(wasm, command, length)) return UNKNOWN_CALL;
  if (!is_typed(wasm->running)) return mr_is_switch(command, length) ? MALFORMED : 0;
  return length > INPUT_BYTES - METALRAFT_ENVELOPE_BYTES ? MALFORMED : 0;
}

int32_t mr_wasm_query(const metalraft_machine *machine, mr_wasm_span input, mr_wasm_span *output) {
  mr_wasm_machine *wasm = machine->context;
  if (is_early(wasm, input.bytes, input.length)) return UNKNOWN_CALL;
  const int32_t code = call(wasm, wasm->query, 0, 0, input, ARRAY_BYTES);
  undo(wasm);
  if (code != 0) return code;
  const uint32_t array = is_typed(wasm->running) ? mr_get_u32(wasm->instance.memory + AT_ARRAY) : 0;
  const uint32_t end = wasm->running->memory_bytes;
  if (array > end) return TRAPPED;
  *output = output_at(wasm, array == 0 ? AT_OUTPUT : array);
  return output->length > (array == 0 ? OUTPUT_BYTES : end - array) ? TRAPPED : 0;
}

static int32_t query(void *context, const uint8_t *input, uint32_t length, metalraft_buffer *result) {
  const mr_wasm_machine *wasm = context;
  mr_wasm_span output;
  const int32_t code = mr_wasm_query(&wasm->machine, (mr_wasm_span){input, length}, &output);
  return code == 0 ? take_result(wasm, output, result) : code;
}

static void snapshot(void *context, metalraft_writer *writer) {
  const mr_wasm_machine *wasm = context;
  writer->write(writer, wasm->running->version.sha256, MR_SHA256_BYTES);
  writer->write(writer, wasm->state, wasm->running->state_bytes);
}

/* Opens a machine whose state is about to be replaced. */
static int32_t open_for_snapshot(mr_wasm_machine *wasm, const mr_wasm_file *file) {
  if (resize_state(wasm, file->state_bytes) != 0) return NO_ROOM;
  const int32_t code = open_module(wasm, file);
  name_next(wasm, NULL);
  return code;
}

static int32_t restore(void *context, metalraft_reader *reader) {
  mr_wasm_machine *wasm = context;
  uint8_t sha256[MR_SHA256_BYTES];
  if (reader->read(reader, sha256, sizeof sha256) != 0) return OTHER_SNAPSHOT;
  const mr_wasm_file *file = require(wasm, sha256, 0);
  if (file == NULL || reader->length != sizeof sha256 + file->state_bytes) return OTHER_SNAPSHOT;
  const int32_t code = file == wasm->running ? 0 : open_for_snapshot(wasm, file);
  if (code != 0) return code;
  if (reader->read(reader, live_state(wasm), file->state_bytes) != 0) return OTHER_SNAPSHOT;
  save(wasm);
  return 0;
}

static const char *describe(void *context, int32_t code) {
  const mr_wasm_machine *wasm = context;
  for (unsigned i = 0; i < MR_WASM_FILES; i++) {
    const char *text = mr_wasm_find_row(wasm->files[i].texts, (uint32_t)code);
    if (text != NULL) return text;
  }
  switch (code) {
    case INPUT_TOO_LONG:
      return "the input is longer than 1024 bytes";
    case RESULT_TOO_LONG:
      return "the result is longer than the buffer for it";
    case STILL_DUE:
      return "it is still due afterwards";
    case MALFORMED:
      return "the bytes are no call of this machine";
    case UNKNOWN_CALL:
      return "the version that the cluster runs has no such call";
    case NOT_A_MACHINE:
      return "the file is not from `metalraft machine build` of this release, or is damaged";
    case NO_ROOM:
      return "the pool has no room for it: give the pool more RAM, make the machine smaller, or use the engine wasm2c";
    case ENGINE_FAILED:
      return wasm->error;
    case OTHER_SNAPSHOT:
      return "it is that of another machine: go back to that one, build this one with --previous, or erase the log if it is not needed";
    case OTHER_SWITCH:
      return "the cluster has switched to another machine: flash the file that the other members have";
    default:
      return "the machine trapped, and its state is as before";
  }
}

const metalraft_machine *mr_wasm_machine_init(mr_wasm_machine *wasm, const uint8_t *bytes, uint32_t length) {
  memset(wasm, 0, sizeof *wasm);
  wasm->versions = (mr_versions){.identify = identify, .find = find, .set_slot = set_slot, .set_next = set_next};
  wasm->extension = (metalraft_machine_extension){&wasm->status, admit, rehearse, &wasm->versions};
  wasm->machine = (metalraft_machine){
      .name = wasm->name,
      .context = wasm,
      .start = start,
      .apply = apply,
      .query = query,
      .snapshot = snapshot,
      .restore = restore,
      .stop = stop,
      .describe = describe,
      .extension = &wasm->extension,
  };
  const uint32_t count = mr_wasm_file_read(wasm->files, bytes, length);
  wasm->running = wasm->files;
  write_name(wasm->name, wasm->running);
  if (count == 0) return &wasm->machine;
  wasm->newest = wasm->image = &wasm->files[count - 1];
  write_name(wasm->newest_name, wasm->newest);
  const mr_wasm_file *larger = wasm->newest->state_bytes > wasm->running->state_bytes ? wasm->newest : wasm->running;
  wasm->machine.max_snapshot_bytes = MR_SHA256_BYTES + larger->state_bytes;
  return &wasm->machine;
}

const mr_wasm_machine *mr_wasm_machine_of(const metalraft_machine *machine) {
  return machine->describe == describe ? machine->context : NULL;
}

int32_t mr_wasm_public_code(const metalraft_machine *machine, int32_t code) {
  return machine->extension != NULL && code >= FIRST_KEY ? TRAPPED : code;
}

const metalraft_machine *metalraft_wasm_machine(const uint8_t *bytes, uint32_t length) {
  static mr_wasm_machine wasm;
  /* A member may be running it. */
  if ((wasm.image != NULL && wasm.image->version.bytes == bytes) || wasm.state != NULL) return &wasm.machine;
  return mr_wasm_machine_init(&wasm, bytes, length);
}
