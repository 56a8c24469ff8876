/*
 * A .wasm file as a machine (docs/guide/wasm-machines.md). host/wasm-machine/wasm-machine.ts is the same on V8, and layout.ts has the layout.
 *
 * The file checks its own bounds and counts its own steps, so it traps at the same instruction on every engine. A copy of the
 * state is kept beside it: a query and a command that traps are undone from the copy, and a snapshot is the copy.
 */
#include <stdio.h>
#include <string.h>

#include "bytes.h"
#include "metalraft/engine.h"
#include "metalraft/machine.h"
#include "sha256.h"

enum {
  AT_INDEX = 8,
  AT_INPUT_LENGTH = 16,
  AT_OUTPUT_LENGTH = 20,
  AT_INPUT = 32,
  INPUT_BYTES = 1024,
  AT_OUTPUT = AT_INPUT + INPUT_BYTES,
  OUTPUT_BYTES = 256,
  AT_STATE = AT_OUTPUT + OUTPUT_BYTES,
  MAX_MEMORY_BYTES = 16384
};

/* The file ends with a section of this name, whose content is the u32 version and the u32 bytes of memory. */
static const char section_name[] = "metalraft.machine";
#define TRAILER_BYTES (sizeof section_name - 1 + 8)
#define VERSION 1u

/* Enough for the calls that `metalraft machine build` allows. */
#ifndef METALRAFT_MACHINE_STACK_BYTES
#define METALRAFT_MACHINE_STACK_BYTES 4096u
#endif

enum { TRAPPED = 1, INPUT_TOO_LONG = 2, RESULT_TOO_LONG = 3, NOT_A_MACHINE = -1, ENGINE_FAILED = -2, OTHER_SNAPSHOT = -3 };

typedef struct wasm_machine {
  metalraft_machine machine;
  const uint8_t *bytes;
  uint32_t length;
  /* 0 if the file is no machine. */
  uint32_t memory_bytes;
  uint8_t sha256[MR_SHA256_BYTES];
  char name[sizeof "wasm " - 1 + MR_SHA256_HEX];
  mr_instance instance;
  void *apply;
  void *query;
  uint8_t *state;
  char error[MR_ENGINE_ERROR];
} wasm_machine;

static uint32_t state_bytes(const wasm_machine *wasm) { return wasm->memory_bytes - AT_STATE; }

static void save(wasm_machine *wasm) { memcpy(wasm->state, wasm->instance.memory + AT_STATE, state_bytes(wasm)); }

static void undo(wasm_machine *wasm) { memcpy(wasm->instance.memory + AT_STATE, wasm->state, state_bytes(wasm)); }

static void stop(void *context) {
  wasm_machine *wasm = context;
  mr_engine_free(wasm->state);
  wasm->state = NULL;
  mr_instance_close(&wasm->instance);
}

static int32_t instantiate(wasm_machine *wasm) {
  const mr_instance_options options = {wasm->bytes, wasm->length, wasm->sha256, METALRAFT_MACHINE_STACK_BYTES, 0};
  if (mr_instance_open(&wasm->instance, &options, wasm->error) != 0) return ENGINE_FAILED;
  wasm->apply = mr_instance_function(&wasm->instance, "apply");
  wasm->query = mr_instance_function(&wasm->instance, "query");
  if (wasm->apply == NULL || wasm->query == NULL || wasm->instance.memory_bytes < wasm->memory_bytes) return NOT_A_MACHINE;
  wasm->state = mr_engine_allocate(state_bytes(wasm));
  if (wasm->state != NULL) return 0;
  snprintf(wasm->error, sizeof wasm->error, "the pool has no room for a copy of its state");
  return ENGINE_FAILED;
}

static int32_t start(void *context) {
  wasm_machine *wasm = context;
  const int32_t code = wasm->memory_bytes == 0 ? NOT_A_MACHINE : instantiate(wasm);
  if (code == 0) save(wasm);
  else stop(wasm);
  return code;
}

/* Runs a function whose output may have `limit` bytes. */
static int32_t run(wasm_machine *wasm, void *function, uint64_t index, const uint8_t *input, uint32_t length, uint32_t limit,
                   metalraft_buffer *result) {
  uint8_t *memory = wasm->instance.memory;
  uint32_t words[2];
  if (length > INPUT_BYTES) return INPUT_TOO_LONG;
  memset(memory, 0, AT_STATE);
  mr_put_u64(memory + AT_INDEX, index);
  mr_put_u32(memory + AT_INPUT_LENGTH, length);
  if (length > 0) memcpy(memory + AT_INPUT, input, length);
  const mr_call_result called = mr_instance_call(&wasm->instance, function, words, 0, wasm->error);
  if (called != MR_CALL_RETURNED) return called == MR_CALL_TRAPPED ? TRAPPED : ENGINE_FAILED;
  const uint32_t output = mr_get_u32(memory + AT_OUTPUT_LENGTH);
  if (output > limit) return TRAPPED;
  if (output > result->capacity) return RESULT_TOO_LONG;
  if (output > 0) memcpy(result->bytes, memory + AT_OUTPUT, output);
  result->length = output;
  return 0;
}

static int32_t apply(void *context, uint64_t index, const uint8_t *command, uint32_t length, metalraft_buffer *result) {
  wasm_machine *wasm = context;
  const int32_t code = run(wasm, wasm->apply, index, command, length, METALRAFT_RESULT_BYTES, result);
  if (code == 0) save(wasm);
  else undo(wasm);
  return code;
}

static int32_t query(void *context, const uint8_t *input, uint32_t length, metalraft_buffer *result) {
  wasm_machine *wasm = context;
  const int32_t code = run(wasm, wasm->query, 0, input, length, OUTPUT_BYTES, result);
  undo(wasm);
  return code;
}

static void snapshot(void *context, metalraft_writer *writer) {
  const wasm_machine *wasm = context;
  writer->write(writer, wasm->sha256, sizeof wasm->sha256);
  writer->write(writer, wasm->state, state_bytes(wasm));
}

static int32_t restore(void *context, metalraft_reader *reader) {
  wasm_machine *wasm = context;
  uint8_t sha256[MR_SHA256_BYTES];
  if (reader->length != wasm->machine.max_snapshot_bytes || reader->read(reader, sha256, sizeof sha256) != 0 ||
      memcmp(sha256, wasm->sha256, sizeof sha256) != 0 || reader->read(reader, wasm->state, state_bytes(wasm)) != 0) {
    return OTHER_SNAPSHOT;
  }
  undo(wasm);
  return 0;
}

static const char *describe(void *context, int32_t code) {
  const wasm_machine *wasm = context;
  switch (code) {
    case TRAPPED:
      return "the machine trapped, and its state is as before";
    case INPUT_TOO_LONG:
      return "the input is longer than 1024 bytes";
    case RESULT_TOO_LONG:
      return "the result is longer than the buffer for it";
    case NOT_A_MACHINE:
      return "the file is not from `metalraft machine build` of this release";
    case OTHER_SNAPSHOT:
      return "it is that of another machine: go back to that one, or erase the log if it is not needed";
    default:
      return wasm->error;
  }
}

static uint32_t memory_bytes_of(const uint8_t *bytes, uint32_t length) {
  if (length < TRAILER_BYTES || memcmp(bytes + length - TRAILER_BYTES, section_name, sizeof section_name - 1) != 0) return 0;
  const uint32_t memory_bytes = mr_get_u32(bytes + length - 4);
  const int is_sound = mr_get_u32(bytes + length - 8) == VERSION && memory_bytes > AT_STATE && memory_bytes <= MAX_MEMORY_BYTES;
  return is_sound ? memory_bytes : 0;
}

const metalraft_machine *metalraft_wasm_machine(const uint8_t *bytes, uint32_t length) {
  static wasm_machine wasm;
  mr_sha256 hash;
  /* A member may be running it. */
  if ((wasm.bytes == bytes && bytes != NULL) || wasm.state != NULL) return &wasm.machine;
  wasm = (wasm_machine){.bytes = bytes, .length = length, .memory_bytes = memory_bytes_of(bytes, length), .name = "wasm "};
  mr_sha256_begin(&hash);
  mr_sha256_update(&hash, bytes, length);
  mr_sha256_finish(&hash, wasm.sha256);
  mr_sha256_hex(wasm.sha256, wasm.name + strlen(wasm.name));
  wasm.machine = (metalraft_machine){
      .name = wasm.name,
      .max_snapshot_bytes = wasm.memory_bytes == 0 ? 0 : MR_SHA256_BYTES + state_bytes(&wasm),
      .context = &wasm,
      .start = start,
      .apply = apply,
      .query = query,
      .snapshot = snapshot,
      .restore = restore,
      .stop = stop,
      .describe = describe,
  };
  return &wasm.machine;
}
