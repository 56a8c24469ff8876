/* The engine on WAMR's fast or classic interpreter. */
#include <stdio.h>
#include <string.h>
#include <wasm_export.h>

#include "heap.h"
#include "metalraft/engine.h"

#if METALRAFT_ENGINE_HYBRID
#include "hybrid.h"
#define mr_instance_open mr_interpreted_open
#define mr_instance_close mr_interpreted_close
#define mr_instance_function mr_interpreted_function
#define mr_instance_call mr_interpreted_call
#endif

typedef char import_is_native_symbol[sizeof(mr_import) == sizeof(NativeSymbol) ? 1 : -1];

/* WAMR's own heap would take 2 KiB more, and does not promise that a module which has loaded once loads again. */
static mr_heap heap;

/* Of WAMR's platform layer: the system's heap, aligned to 8. */
void *os_malloc(unsigned bytes);
void os_free(void *block);

static struct {
  void *memory;
  uint32_t bytes;
  int is_in_use;
} reserve;

static int is_opening_core;

#if WASM_MEM_ALLOC_WITH_USAGE
/*
 * With this option, WAMR asks us for linear memory too. A machine is opened anew at each deployment, when network
 * buffers have split the system's heap, so it gets the reserve or the pool. The core is opened only at the start, and
 * gets the system's heap if there is one, because an ESP32 has little room for a static pool.
 */
static void *take(mem_alloc_usage_t usage, unsigned bytes) {
  if (usage == Alloc_For_Runtime) return mr_heap_take(&heap, bytes);
  void *memory = is_opening_core ? os_malloc(bytes) : NULL;
  if (memory == NULL && bytes <= reserve.bytes && !reserve.is_in_use) {
    memory = reserve.memory;
    reserve.is_in_use = 1;
  }
  if (memory == NULL) memory = mr_heap_take(&heap, bytes);
  return memory == NULL ? NULL : memset(memory, 0, bytes);
}

static void *resize(mem_alloc_usage_t usage, bool is_mapped, void *block, unsigned bytes) {
  (void)is_mapped;
  return usage == Alloc_For_Runtime ? mr_heap_resize(&heap, block, bytes) : NULL;
}

static void give(mem_alloc_usage_t usage, void *block) {
  (void)usage;
  if ((uint8_t *)block >= heap.start && (uint8_t *)block < heap.end) mr_heap_give(&heap, block);
  else if (block == reserve.memory) reserve.is_in_use = 0;
  else os_free(block);
}
#else
/* In a port that builds WAMR without that option, linear memory comes from os_mmap. */
static void *take(unsigned bytes) { return mr_heap_take(&heap, bytes); }

static void *resize(void *block, unsigned bytes) { return mr_heap_resize(&heap, block, bytes); }

static void give(void *block) { mr_heap_give(&heap, block); }
#endif

int mr_engine_start(uint8_t *pool, uint32_t pool_bytes) {
  RuntimeInitArgs arguments;
  memset(&arguments, 0, sizeof arguments);
  mr_heap_begin(&heap, pool, pool_bytes);
  arguments.mem_alloc_type = Alloc_With_Allocator;
  arguments.mem_alloc_option.allocator.malloc_func = (void *)take;
  arguments.mem_alloc_option.allocator.realloc_func = (void *)resize;
  arguments.mem_alloc_option.allocator.free_func = (void *)give;
  if (!wasm_runtime_full_init(&arguments)) return 0;
  /* Its reasons are in the error texts; a console may be the driver's own stream. */
  wasm_runtime_set_log_level(WASM_LOG_LEVEL_FATAL);
  return 1;
}

void mr_engine_reserve(uint32_t bytes) {
  if (reserve.memory == NULL && (reserve.memory = os_malloc(bytes)) != NULL) reserve.bytes = bytes;
}

void mr_engine_stop(void) {
  wasm_runtime_destroy();
  if (reserve.memory != NULL) os_free(reserve.memory);
  memset(&reserve, 0, sizeof reserve);
}

uint32_t mr_engine_pool_needed(void) { return mr_heap_needed(&heap); }

void *mr_engine_allocate(uint32_t bytes) { return wasm_runtime_malloc(bytes); }

void *mr_engine_resize(void *block, uint32_t bytes) { return mr_heap_resize(&heap, block, bytes); }

void mr_engine_free(void *block) {
  if (block != NULL) wasm_runtime_free(block);
}

static int fail(char error[MR_ENGINE_ERROR], const char *reason) {
  snprintf(error, MR_ENGINE_ERROR, "%s", reason);
  return -1;
}

static int load(mr_instance *instance, const mr_instance_options *options, char error[MR_ENGINE_ERROR]) {
  LoadArgs arguments;
  memset(&arguments, 0, sizeof arguments);
  arguments.name = "";
#if METALRAFT_INTERPRETER_FAST
  /* The loader translates the code, copies what else it needs, and leaves the module's bytes alone. */
  uint8_t *bytes = (uint8_t *)(uintptr_t)options->bytes;
  arguments.wasm_binary_freeable = true;
#else
  /* The loader rewrites the bytes and runs from them. */
  uint8_t *bytes = instance->code = mr_engine_allocate(options->length);
  if (bytes == NULL) return fail(error, "the pool has no room for a copy");
  memcpy(bytes, options->bytes, options->length);
#endif
  instance->module = wasm_runtime_load_ex(bytes, options->length, &arguments, error, MR_ENGINE_ERROR);
  return instance->module == NULL ? -1 : 0;
}

int mr_instance_open(mr_instance *instance, const mr_instance_options *options, char error[MR_ENGINE_ERROR]) {
  uint64_t end = 0;
  memset(instance, 0, sizeof *instance);
  if (load(instance, options, error) != 0) return -1;
  is_opening_core = options->heap_bytes > 0;
  instance->state =
      wasm_runtime_instantiate(instance->module, options->stack_bytes, options->heap_bytes, error, MR_ENGINE_ERROR);
  if (instance->state == NULL) return -1;
  instance->environment = wasm_runtime_create_exec_env(instance->state, options->stack_bytes);
  if (instance->environment == NULL) return fail(error, "the pool has no room for the interpreter's stack");
  wasm_runtime_set_user_data(instance->environment, instance);
  if (!wasm_runtime_get_app_addr_range(instance->state, 0, NULL, &end)) return fail(error, "the module has no memory");
  instance->memory = wasm_runtime_addr_app_to_native(instance->state, 0);
  instance->memory_bytes = (uint32_t)end;
  return 0;
}

void mr_instance_close(mr_instance *instance) {
  if (instance->environment != NULL) wasm_runtime_destroy_exec_env(instance->environment);
  if (instance->state != NULL) wasm_runtime_deinstantiate(instance->state);
  if (instance->module != NULL) wasm_runtime_unload(instance->module);
  mr_engine_free(instance->code);
  memset(instance, 0, sizeof *instance);
}

void *mr_instance_function(mr_instance *instance, const char *name) {
  return wasm_runtime_lookup_function(instance->state, name);
}

mr_call_result mr_instance_call(mr_instance *instance, void *function, uint32_t *words, uint32_t count,
                                char error[MR_ENGINE_ERROR]) {
  if (wasm_runtime_call_wasm(instance->environment, function, count, words)) return MR_CALL_RETURNED;
  const char *reason = wasm_runtime_get_exception(instance->state);
  fail(error, reason == NULL ? "trap" : reason);
  wasm_runtime_clear_exception(instance->state);
  /* Only the traps that WebAssembly defines count as such: anything else is this engine's own failure. */
  const int is_trap = strstr(error, "unreachable") != NULL || strstr(error, "integer") != NULL ||
                      strstr(error, "out of bounds") != NULL;
  return is_trap ? MR_CALL_TRAPPED : MR_CALL_EXHAUSTED;
}

#if !METALRAFT_ENGINE_HYBRID
const char *mr_engine_name(void) {
#if METALRAFT_INTERPRETER_FAST
  return "fast";
#else
  return "classic";
#endif
}

int mr_engine_register(const char *module, mr_import *imports, uint32_t count) {
  return wasm_runtime_register_natives(module, (NativeSymbol *)(void *)imports, count);
}

mr_instance *mr_instance_of(void *environment) { return wasm_runtime_get_user_data(environment); }

void mr_instance_trap(mr_instance *instance, const char *reason) { wasm_runtime_set_exception(instance->state, reason); }

uint32_t mr_instance_allocate(mr_instance *instance, uint32_t bytes) {
  void *native = NULL;
  const uint32_t address = (uint32_t)wasm_runtime_module_malloc(instance->state, bytes, &native);
  if (address == 0) wasm_runtime_clear_exception(instance->state);
  else memset(native, 0, bytes);
  return address;
}

void mr_instance_free(mr_instance *instance, uint32_t address) { wasm_runtime_module_free(instance->state, address); }
#endif
