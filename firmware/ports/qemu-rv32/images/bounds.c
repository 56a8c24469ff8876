/*
 * Loads and stores around the ends of linear memory, for the test that those which reach beyond it trap and the others do not:
 * the interpreter finds most addresses in a way of this port's own (platform/interpreter.h). Prints each failure.
 */

#include "board.h"
#include "metalraft/engine.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <wasm_export.h>

enum { STACK_BYTES = 2048, TEXT_BYTES = 128 };

/* Instructions of WebAssembly. */
enum { NOP = 0x01, DROP = 0x1a, I32_CONST = 0x41, I64_CONST = 0x42 };

/* A load or a store, how many bytes it reaches, and how a store gets what it stores. */
typedef struct access {
  uint8_t instruction;
  uint8_t bytes;
  uint8_t constant;
} access;

static const access ACCESSES[] = {
    {0x28, 4, 0},         /* i32.load */
    {0x29, 8, 0},         /* i64.load */
    {0x2d, 1, 0},         /* i32.load8_u */
    {0x2f, 2, 0},         /* i32.load16_u */
    {0x35, 4, 0},         /* i64.load32_u */
    {0x36, 4, I32_CONST}, /* i32.store */
    {0x37, 8, I64_CONST}, /* i64.store */
    {0x3a, 1, I32_CONST}, /* i32.store8 */
    {0x3b, 2, I32_CONST}, /* i32.store16 */
};

/* The offsets that an instruction adds to its address. */
static const uint32_t OFFSETS[] = {0, 1, 4096, 0x7fffffff, 0xfffffff8, 0xffffffff};

/* A module with a page of memory, and a function that does one access at the address that it is given. */
enum { VALUE = 39, ACCESS = 41, OFFSET = 43, REST = 48, MODULE_BYTES = 50 };
static const uint8_t MODULE[MODULE_BYTES] = {
    0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0, /* what every module begins with */
    1,    5,    1,    0x60, 1, 0x7f, 0, /* a type: takes an i32 */
    3,    2,    1,    0,                /* a function of that type */
    5,    4,    1,    1,    1, 1,       /* a memory of one page */
    7,    5,    1,    1,    'a', 0, 0,  /* the function's name */
    10,   16,   1,    14,   0,          /* its code, of 14 bytes and without variables */
    0x20, 0,                            /* local.get 0 */
    NOP,  NOP,                          /* VALUE */
    0,    0,                            /* ACCESS, and its alignment */
    0,    0,    0,    0,    0,          /* OFFSET */
    DROP,                               /* REST */
    0x0b,                               /* end */
};

static uint8_t module[MODULE_BYTES];

static void make_module(const access *made, uint32_t offset) {
  memcpy(module, MODULE, sizeof module);
  module[ACCESS] = made->instruction;
  for (int i = 0; i < REST - OFFSET; i++) {
    const uint8_t more = i + 1 < REST - OFFSET ? 0x80 : 0;
    module[OFFSET + i] = (uint8_t)(((offset >> (7 * i)) & 0x7f) | more);
  }
  if (made->constant == 0) return;
  module[VALUE] = made->constant;
  module[VALUE + 1] = 0;
  module[REST] = NOP;
}

static bool complain(const char *what, uint32_t address, uint32_t offset, const access *made) {
  char line[TEXT_BYTES];
  snprintf(line, sizeof line, "metalraft: %s: instruction 0x%02x at 0x%lx + 0x%lx\n", what, made->instruction,
           (unsigned long)address, (unsigned long)offset);
  board_print(line);
  return false;
}

/* Does the module's access at an address; returns whether what had to happen did. */
static bool try_address(wasm_exec_env_t environment, wasm_function_inst_t function, uint32_t address, uint32_t offset,
                        const access *made, uint64_t size) {
  const bool is_inside = (uint64_t)address + offset + made->bytes <= size;
  wasm_module_inst_t instance = wasm_runtime_get_module_inst(environment);
  uint32_t word = address;
  if (wasm_runtime_call_wasm(environment, function, 1, &word)) {
    return is_inside ? true : complain("not refused", address, offset, made);
  }
  const char *trap = wasm_runtime_get_exception(instance);
  const bool is_right = !is_inside && trap != NULL && strstr(trap, "out of bounds") != NULL;
  wasm_runtime_clear_exception(instance);
  return is_right ? true : complain(trap == NULL ? "no reason" : trap, address, offset, made);
}

/* Tries an access at the addresses around those where it reaches the end of memory, and where the sum begins anew. */
static bool try_access(wasm_module_inst_t instance, uint32_t offset, const access *made) {
  enum { AROUND = 10 };
  uint64_t size = 0;
  wasm_exec_env_t environment = wasm_runtime_create_exec_env(instance, STACK_BYTES);
  wasm_function_inst_t function = wasm_runtime_lookup_function(instance, "a");
  if (environment == NULL || function == NULL || !wasm_runtime_get_app_addr_range(instance, 0, NULL, &size)) {
    return complain("not to be run", 0, offset, made);
  }
  const uint32_t edges[] = {0, 0 - offset, (uint32_t)size - offset};
  bool is_right = true;
  for (size_t i = 0; i < sizeof edges / sizeof edges[0]; i++) {
    for (uint32_t address = edges[i] - AROUND; address != edges[i] + AROUND; address++) {
      is_right = try_address(environment, function, address, offset, made, size) && is_right;
    }
  }
  wasm_runtime_destroy_exec_env(environment);
  return is_right;
}

static bool try_module(const access *made, uint32_t offset) {
  char text[TEXT_BYTES];
  make_module(made, offset);
  wasm_module_t loaded = wasm_runtime_load(module, sizeof module, text, sizeof text);
  if (loaded == NULL) return complain(text, 0, offset, made);
  wasm_module_inst_t instance = wasm_runtime_instantiate(loaded, STACK_BYTES, 0, text, sizeof text);
  if (instance == NULL) return complain(text, 0, offset, made);
  const bool is_right = try_access(instance, offset, made);
  wasm_runtime_deinstantiate(instance);
  wasm_runtime_unload(loaded);
  return is_right;
}

int main(void) {
  if (!mr_engine_start(board_pool(), board_pool_size() / 8 * 8)) return BOARD_FAULT;
  bool is_right = true;
  for (size_t i = 0; i < sizeof ACCESSES / sizeof ACCESSES[0]; i++) {
    for (size_t j = 0; j < sizeof OFFSETS / sizeof OFFSETS[0]; j++) {
      is_right = try_module(&ACCESSES[i], OFFSETS[j]) && is_right;
    }
  }
  return is_right ? BOARD_OK : BOARD_FAULT;
}
