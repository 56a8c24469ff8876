/*
 * The runtime that the output of wasm2c 1.0.32 includes, for modules without tables and with a memory that never grows.
 * host/tools/firmware/firmware-wasm2c.mjs replaces that output's accesses to memory and its prologues with the MR_ macros.
 */
#ifndef MR_WASM_RT_H
#define MR_WASM_RT_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "compiled.h"

#define LIKELY(condition) __builtin_expect(!!(condition), 1)
#define UNLIKELY(condition) __builtin_expect(!!(condition), 0)

/* `size` is the limit of compiled.h. */
typedef struct wasm_rt_memory_t {
  uint8_t *data;
  uint32_t size;
} wasm_rt_memory_t;

/* The output has helpers for tables, which nothing calls. */
typedef void (*wasm_rt_function_ptr_t)(void);
typedef void *wasm_rt_externref_t;
typedef struct {
  uint32_t func_type;
  wasm_rt_function_ptr_t func;
  void *module_instance;
} wasm_rt_funcref_t;
typedef struct {
  wasm_rt_funcref_t *data;
  uint32_t size;
} wasm_rt_funcref_table_t;
typedef struct {
  wasm_rt_externref_t *data;
  uint32_t size;
} wasm_rt_externref_table_t;
#define wasm_rt_externref_null_value NULL

#define wasm_rt_memcpy memcpy
#define wasm_rt_register_func_type(...) 0
#define wasm_rt_allocate_memory(...) ((void)0)
#define wasm_rt_free_memory(...) ((void)0)
#define wasm_rt_is_initialized() 1

#ifdef __riscv
register uintptr_t mr_stack_pointer __asm__("sp");
#else
#define mr_stack_pointer ((uintptr_t)__builtin_frame_address(0))
#endif

/* Memory and limit are local constants, so that the compiler knows that no store changes them. */
#define MR_LEAF_PROLOGUE                            \
  uint8_t *const memory = instance->w2c_memory.data; \
  const uint32_t limit = instance->w2c_memory.size
/* A function that calls others checks the stack. A leaf adds only its own frame. */
#define MR_PROLOGUE \
  MR_LEAF_PROLOGUE; \
  if (UNLIKELY(mr_stack_pointer < mr_compiled_stack_limit)) wasm_rt_trap(WASM_RT_TRAP_EXHAUSTION)

__attribute__((always_inline)) static inline uint8_t *mr_checked(uint8_t *memory, uint32_t limit, uint32_t address,
                                                                 uint32_t offset, uint32_t bytes) {
  const int is_near = (uint64_t)offset + bytes <= MR_COMPILED_GUARD;
  if (UNLIKELY(is_near ? address > limit : (uint64_t)address + offset + bytes > limit)) wasm_rt_trap(WASM_RT_TRAP_OOB);
  return memory + address + offset;
}

/* The macro is WAMR's, and says the same here: the processor reads and writes words at any address. */
#if WASM_CPU_SUPPORTS_UNALIGNED_ADDR_ACCESS
#define MR_CELL(type) struct __attribute__((may_alias, packed, aligned(sizeof(type) > 4 ? 4 : sizeof(type)))) { type value; }
#else
#define MR_CELL(type) struct __attribute__((may_alias, packed)) { type value; }
#endif

/* The bytes at an address and an offset, as a value of a type that can be read or assigned. */
#define MR_MEMORY(type, address, offset) (((MR_CELL(type) *)mr_checked(memory, limit, address, offset, sizeof(type)))->value)

__attribute__((always_inline)) static inline uint8_t *mr_range(uint8_t *memory, uint32_t limit, uint32_t address,
                                                               uint32_t length) {
  if (UNLIKELY(address > limit || length > limit - address)) wasm_rt_trap(WASM_RT_TRAP_OOB);
  return memory + address;
}

#define MR_COPY(to, from, length) mr_compiled_move(mr_range(memory, limit, to, length), mr_range(memory, limit, from, length), length)
#define MR_FILL(to, byte, length) mr_compiled_fill(mr_range(memory, limit, to, length), byte, length)

#endif
