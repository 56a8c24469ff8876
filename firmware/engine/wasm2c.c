/*
 * The engine on modules that wasm2c has translated to C at build time. Their code runs on the caller's stack. Every access to memory
 * and the depth of the stack are checked; a trap returns to the call by longjmp.
 */
#include <setjmp.h>
#include <stdio.h>
#include <string.h>

#include "compiled.h"

#if METALRAFT_ENGINE_HYBRID
#include "hybrid.h"
#define mr_instance_open mr_compiled_open
#define mr_instance_close mr_compiled_close
#define mr_instance_function mr_compiled_function
#define mr_instance_call mr_compiled_call
#endif

/* Blocks for the first fit, in the pool and in linear memory: | u32 bytes with this head, u32 whether it is in use | content | */
#define BLOCK_HEAD 8u

typedef struct region {
  uint32_t *start;
  uint32_t bytes;
} region;

/* The state of an instance, at the start of its block of the pool. Linear memory follows. */
typedef struct instance_state {
  region heap;
  uint32_t stack_bytes;
} instance_state;

#define STATE_BYTES ((sizeof(instance_state) + 7u) / 8u * 8u)

uintptr_t mr_compiled_stack_limit;

/* The innermost call: the core's import `apply` calls a machine. */
static jmp_buf *trap_target;
static const char *trap_reason;
static mr_call_result trap_result;

static region region_of(void *start, uint32_t bytes) {
  const region made = {start, bytes / 8 * 8};
  if (made.bytes == 0) return made;
  made.start[0] = made.bytes;
  made.start[1] = 0;
  return made;
}

static void *take(const region *from, uint32_t bytes) {
  if (bytes > from->bytes) return NULL;
  const uint32_t size = BLOCK_HEAD + (bytes + 7) / 8 * 8;
  for (uint32_t at = 0; at < from->bytes;) {
    uint32_t *block = from->start + at / 4;
    /* The heads in linear memory are within the module's reach. */
    if (block[0] < BLOCK_HEAD || block[0] % 8 != 0 || block[0] > from->bytes - at) return NULL;
    uint32_t *next = block + block[0] / 4;
    if (!block[1] && at + block[0] < from->bytes && !next[1] && next[0] > 0) {
      block[0] += next[0];
      continue;
    }
    if (!block[1] && block[0] >= size) {
      region_of(block + size / 4, block[0] - size);
      block[0] = size;
      block[1] = 1;
      return memset(block + BLOCK_HEAD / 4, 0, bytes);
    }
    at += block[0];
  }
  return NULL;
}

static void give(void *content) { ((uint32_t *)content)[-1] = 0; }

#if !METALRAFT_ENGINE_HYBRID
static region pool;
static uint32_t pool_needed;

const char *mr_engine_name(void) { return "wasm2c"; }

int mr_engine_start(uint8_t *memory, uint32_t bytes) {
  pool = region_of(memory, bytes);
  pool_needed = 0;
  return 1;
}

void mr_engine_stop(void) { pool.bytes = 0; }

uint32_t mr_engine_pool_needed(void) { return pool_needed; }

void *mr_engine_allocate(uint32_t bytes) {
  uint8_t *block = take(&pool, bytes);
  const uint32_t end = block == NULL ? 0 : (uint32_t)(block - (uint8_t *)pool.start) + (bytes + 7) / 8 * 8;
  if (end > pool_needed) pool_needed = end;
  return block;
}

/* This engine runs only the machines of its image, for which the start has made room. So no block has to grow. */
void *mr_engine_resize(void *block, uint32_t bytes) {
  return bytes <= ((uint32_t *)block)[-2] - BLOCK_HEAD ? block : NULL;
}

void mr_engine_free(void *block) {
  if (block != NULL) give(block);
}
#endif

int mr_engine_register(const char *module, mr_import *imports, uint32_t count) {
  (void)module, (void)imports, (void)count;
  return 1;
}

static const mr_compiled_module *find_module(const uint8_t *sha256) {
  for (const mr_compiled_module *const *file = mr_compiled_modules; *file != NULL; file++) {
    for (const mr_compiled_module *module = *file; module != NULL; module = module->previous) {
      if (memcmp(module->sha256, sha256, sizeof module->sha256) == 0) return module;
    }
  }
  return NULL;
}

int mr_instance_open(mr_instance *instance, const mr_instance_options *options, char error[MR_ENGINE_ERROR]) {
  const mr_compiled_module *module = find_module(options->sha256);
  memset(instance, 0, sizeof *instance);
  if (module == NULL) {
    snprintf(error, MR_ENGINE_ERROR, "this program was not compiled with that module: build it again with the module");
    return -1;
  }
  const uint32_t limit = module->data_bytes + options->heap_bytes;
  instance_state *state = mr_engine_allocate((uint32_t)STATE_BYTES + limit + MR_COMPILED_GUARD);
  if (state == NULL) {
    snprintf(error, MR_ENGINE_ERROR, "the pool has no room for %lu bytes of linear memory", (unsigned long)limit);
    return -1;
  }
  instance->module = (void *)(uintptr_t)module;
  instance->state = state;
  instance->memory = (uint8_t *)state + STATE_BYTES;
  instance->memory_bytes = limit;
  /* WAMR's pool does not clear its blocks. */
  memset(instance->memory, 0, module->data_bytes);
  state->heap = region_of(instance->memory + module->data_bytes, options->heap_bytes);
  state->stack_bytes = options->stack_bytes;
  module->instantiate(instance);
  return 0;
}

void mr_instance_close(mr_instance *instance) {
  mr_engine_free(instance->state);
  memset(instance, 0, sizeof *instance);
}

void *mr_instance_function(mr_instance *instance, const char *name) {
  const mr_compiled_export *found = ((const mr_compiled_module *)instance->module)->exports;
  while (found->name != NULL && strcmp(found->name, name) != 0) found++;
  return found->name == NULL ? NULL : (void *)(uintptr_t)found;
}

mr_call_result mr_instance_call(mr_instance *instance, void *function, uint32_t *words, uint32_t count,
                                char error[MR_ENGINE_ERROR]) {
  jmp_buf target;
  jmp_buf *const outer_target = trap_target;
  const uintptr_t outer_limit = mr_compiled_stack_limit;
  mr_call_result result;
  (void)count;
  trap_target = &target;
  mr_compiled_stack_limit = (uintptr_t)&target - ((const instance_state *)instance->state)->stack_bytes;
  if (setjmp(target) == 0) {
    words[0] = ((const mr_compiled_export *)function)->call(words);
    result = MR_CALL_RETURNED;
  } else {
    snprintf(error, MR_ENGINE_ERROR, "%s", trap_reason);
    result = trap_result;
  }
  trap_target = outer_target;
  mr_compiled_stack_limit = outer_limit;
  return result;
}

mr_instance *mr_instance_of(void *environment) { return environment; }

__attribute__((noreturn)) static void leave(mr_call_result result, const char *reason) {
  trap_result = result;
  trap_reason = reason;
  longjmp(*trap_target, 1);
}

void mr_instance_trap(mr_instance *instance, const char *reason) {
  (void)instance;
  leave(MR_CALL_TRAPPED, reason);
}

void wasm_rt_trap(int kind) {
  static const char *const reasons[] = {
      [WASM_RT_TRAP_OOB] = "out of bounds memory access",    [WASM_RT_TRAP_INT_OVERFLOW] = "integer overflow",
      [WASM_RT_TRAP_DIV_BY_ZERO] = "integer divide by zero", [WASM_RT_TRAP_INVALID_CONVERSION] = "invalid conversion to integer",
      [WASM_RT_TRAP_UNREACHABLE] = "unreachable",            [WASM_RT_TRAP_EXHAUSTION] = "stack overflow",
  };
  leave(kind == WASM_RT_TRAP_EXHAUSTION ? MR_CALL_EXHAUSTED : MR_CALL_TRAPPED, reasons[kind]);
}

uint32_t mr_instance_allocate(mr_instance *instance, uint32_t bytes) {
  const uint8_t *block = take(&((instance_state *)instance->state)->heap, bytes);
  return block == NULL ? 0 : (uint32_t)(block - instance->memory);
}

void mr_instance_free(mr_instance *instance, uint32_t address) {
  /* After a trap, the address may be the damaged one that caused it. */
  if (address >= BLOCK_HEAD && address < instance->memory_bytes && address % 8 == 0) give(instance->memory + address);
}

typedef uint32_t __attribute__((may_alias)) word;

/* Otherwise the compiler turns the loops back into calls of the library. */
#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC optimize("O2", "no-tree-loop-distribute-patterns")
#endif

void mr_compiled_move(uint8_t *to, const uint8_t *from, uint32_t length) {
  if ((((uintptr_t)to | (uintptr_t)from | length) & 3u) != 0 || (to > from && to < from + length)) {
    memmove(to, from, length);
    return;
  }
  for (const uint8_t *end = from + length; from != end; from += 4, to += 4) *(word *)(void *)to = *(const word *)(const void *)from;
}

void mr_compiled_fill(uint8_t *to, uint32_t byte, uint32_t length) {
  if ((((uintptr_t)to | length) & 3u) != 0) {
    memset(to, (int)byte, length);
    return;
  }
  for (const uint8_t *end = to + length; to != end; to += 4) *(word *)(void *)to = (byte & 0xffu) * UINT32_C(0x01010101);
}
