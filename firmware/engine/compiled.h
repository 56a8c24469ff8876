/* The interface between the engine wasm2c.c and the C that host/tools/firmware/firmware-wasm2c.mjs makes of a module. */
#ifndef MR_COMPILED_H
#define MR_COMPILED_H

#include <stdint.h>

#include "metalraft/engine.h"

/*
 * Linear memory ends with a guard, in which the engine puts nothing:
 *
 *   | the module's data | heap | guard |
 *   0                       limit      memory's end
 *
 * An access with a small offset traps if its address is above the limit, and so cannot reach beyond the guard. Accesses to the
 * fields of one structure then share one comparison. An access with a larger offset is compared in full.
 */
#define MR_COMPILED_GUARD 640u

typedef struct mr_compiled_export {
  const char *name;
  uint32_t (*call)(const uint32_t *words);
} mr_compiled_export;

typedef struct mr_compiled_module {
  uint8_t sha256[32];
  /* The module's __heap_base. */
  uint32_t data_bytes;
  /* Sets up the module's one instance, in the memory of `owner`. */
  void (*instantiate)(mr_instance *owner);
  /* The last one has no name. */
  const mr_compiled_export *exports;
  /* The previous machine in the same file, or NULL. */
  const struct mr_compiled_module *previous;
} mr_compiled_module;

/* The modules of this program. The last is NULL. */
extern const mr_compiled_module *const mr_compiled_modules[];

/* The lowest address of the stack that the present call may use. */
extern uintptr_t mr_compiled_stack_limit;

enum {
  WASM_RT_TRAP_OOB,
  WASM_RT_TRAP_INT_OVERFLOW,
  WASM_RT_TRAP_DIV_BY_ZERO,
  WASM_RT_TRAP_INVALID_CONVERSION,
  WASM_RT_TRAP_UNREACHABLE,
  WASM_RT_TRAP_EXHAUSTION
};

__attribute__((noreturn, cold)) void wasm_rt_trap(int kind);

/* memmove and memset for short runs of words, which small C libraries do byte by byte. */
void mr_compiled_move(uint8_t *to, const uint8_t *from, uint32_t length);
void mr_compiled_fill(uint8_t *to, uint32_t byte, uint32_t length);

#endif
