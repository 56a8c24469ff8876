/* The core in the engine: its digest, its version and its exports. */

#include "internal.h"

#include "sha256.h"

#include <stdio.h>
#include <string.h>

#define EXPORT_NAME(name, signature) #name,
static const char *const export_names[] = {METALRAFT_EXPORTS(EXPORT_NAME)};

static int32_t instantiate(metalraft_core *core, const metalraft_core_options *options) {
  char error[MR_ENGINE_ERROR];
  const mr_instance_options wanted = {
      options->module, options->module_bytes, options->sha256, options->stack_bytes, options->arena_bytes,
  };
  core->engine_is_started = mr_engine_start(options->pool, options->pool_bytes);
  if (!core->engine_is_started) {
    return metalraft_fault_raise(core, METALRAFT_FAULT_MODULE, 0, "the runtime does not start on its pool");
  }
  if (!metalraft_register_imports()) {
    return metalraft_fault_raise(core, METALRAFT_FAULT_MODULE, 0, "the pool has no room for the imports' names");
  }
  if (mr_instance_open(&core->instance, &wanted, error) == 0) return METALRAFT_STATUS_OK;
  return metalraft_fault_raise(core, METALRAFT_FAULT_MODULE, 0, error);
}

/* Asks for the ABI's version first: in a module of another one, anything else may be missing. */
static int32_t check_version(metalraft_core *core) {
  uint32_t words[1];
  char text[METALRAFT_FAULT_DETAIL];
  core->functions[METALRAFT_EXPORT_abiVersion] = mr_instance_function(&core->instance, "abiVersion");
  if (core->functions[METALRAFT_EXPORT_abiVersion] == NULL) {
    return metalraft_fault_raise(core, METALRAFT_FAULT_ABI, 0, "it tells no version");
  }
  int32_t version = metalraft_call_export(core, 0, METALRAFT_EXPORT_abiVersion, words, 0);
  if (version == METALRAFT_FAULT) return version;
  if (version == METALRAFT_NODE_FORMAT_ABI_VERSION) return METALRAFT_STATUS_OK;
  snprintf(text, sizeof text, "version %ld, and not %ld", (long)version, (long)METALRAFT_NODE_FORMAT_ABI_VERSION);
  return metalraft_fault_raise(core, METALRAFT_FAULT_ABI, 0, text);
}

static int32_t find_exports(metalraft_core *core) {
  char text[METALRAFT_FAULT_DETAIL];
  for (int i = 0; i < METALRAFT_EXPORT_COUNT; i++) {
    core->functions[i] = mr_instance_function(&core->instance, export_names[i]);
    if (core->functions[i] != NULL) continue;
    snprintf(text, sizeof text, "it has no export %s", export_names[i]);
    return metalraft_fault_raise(core, METALRAFT_FAULT_ABI, 0, text);
  }
  return METALRAFT_STATUS_OK;
}

static int32_t check_digest(metalraft_core *core, const metalraft_core_options *options) {
  mr_sha256 hash;
  if (options->module_bytes == 0) {
    memcpy(core->sha256, options->sha256, METALRAFT_SHA256_BYTES);
    return METALRAFT_STATUS_OK;
  }
  mr_sha256_begin(&hash);
  mr_sha256_update(&hash, options->module, options->module_bytes);
  mr_sha256_finish(&hash, core->sha256);
  if (memcmp(core->sha256, options->sha256, METALRAFT_SHA256_BYTES) == 0) return METALRAFT_STATUS_OK;
  char expected[MR_SHA256_HEX];
  mr_sha256_hex(options->sha256, expected);
  return metalraft_fault_raise(core, METALRAFT_FAULT_DIGEST, 0, expected);
}

int32_t metalraft_core_open(metalraft_core *core, const metalraft_core_options *options) {
  memset(core, 0, sizeof *core);
  int32_t status = check_digest(core, options);
  if (status == METALRAFT_STATUS_OK) status = instantiate(core, options);
  if (status == METALRAFT_STATUS_OK) status = check_version(core);
  if (status == METALRAFT_STATUS_OK) status = find_exports(core);
  if (status == METALRAFT_STATUS_OK) {
    core->plan_address = mr_instance_allocate(&core->instance, METALRAFT_PLAN_SIZE);
    core->arena_bytes = options->arena_bytes;
    if (core->plan_address == 0) {
      status = metalraft_fault_raise_bytes(core, METALRAFT_FAULT_ARENA, 0, METALRAFT_PLAN_SIZE, options->arena_bytes);
    }
  }
  if (status != METALRAFT_STATUS_OK) metalraft_core_close(core);
  return status;
}

void metalraft_core_close(metalraft_core *core) {
  if (!core->engine_is_started) return;
  mr_instance_close(&core->instance);
  mr_engine_stop();
  core->engine_is_started = 0;
}

/* Apart from the call, which is faster without its buffer. */
__attribute__((noinline)) static int32_t raise_trap(metalraft_core *core, uint32_t node, metalraft_export function) {
  char text[METALRAFT_FAULT_DETAIL];
  snprintf(text, sizeof text, "%.90s in %s", core->fault.detail, export_names[function]);
  return metalraft_fault_raise(core, METALRAFT_FAULT_TRAP, node, text);
}

int32_t metalraft_call_export(metalraft_core *core, uint32_t node, metalraft_export function, uint32_t *words,
                              uint32_t count) {
  const mr_call_result result = mr_instance_call(&core->instance, core->functions[function], words, count, core->fault.detail);
  return result == MR_CALL_RETURNED ? (int32_t)words[0] : raise_trap(core, node, function);
}
