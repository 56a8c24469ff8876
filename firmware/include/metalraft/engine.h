/*
 * The engine that runs WebAssembly modules: the core, and a machine that is a .wasm file. engine/wamr.c interprets them;
 * engine/wasm2c.c runs the C that they were translated to at build time; engine/hybrid.c compiles the core and interprets machines.
 * A program has one engine, and uses it from one thread.
 */
#ifndef METALRAFT_ENGINE_H
#define METALRAFT_ENGINE_H

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The size of an engine's error message, including the terminating NUL. */
#define MR_ENGINE_ERROR 128u

typedef struct mr_instance_options {
  /* The module. The compiled engine finds its code by the digest, and does not look at the bytes. */
  const uint8_t *bytes;
  uint32_t length;
  const uint8_t *sha256;
  /* The stack limit for calls into the module: on the interpreter's stack or, for compiled code, the caller's. */
  uint32_t stack_bytes;
  /* Linear memory for mr_instance_allocate, after the module's own data. */
  uint32_t heap_bytes;
} mr_instance_options;

/* A module with its memory. It must not move while it is open. */
typedef struct mr_instance {
  /* Linear memory never moves and never grows. */
  uint8_t *memory;
  uint32_t memory_bytes;
  /* Private to the engine. */
  void *code;
  void *module;
  void *state;
  void *environment;
  int is_compiled;
} mr_instance;

typedef enum mr_call_result {
  MR_CALL_RETURNED,
  /* The module's code trapped, as it does on every engine. */
  MR_CALL_TRAPPED,
  /* This engine ran out of stack, where another one may not. */
  MR_CALL_EXHAUSTED
} mr_call_result;

/* A function that modules import. Its first parameter is an environment for mr_instance_of; the others are words. */
typedef struct mr_import {
  const char *name;
  void *function;
  const char *signature;
  void *unused;
} mr_import;

/* "fast" or "classic" for WAMR's interpreters, "wasm2c" or "hybrid". */
const char *mr_engine_name(void);

/* Starts the engine on a pool, aligned to 8, from which it takes its memory. Returns whether it started. */
int mr_engine_start(uint8_t *pool, uint32_t pool_bytes);
void mr_engine_stop(void);

/* The size of the smallest pool that would have been enough so far. */
uint32_t mr_engine_pool_needed(void);

/* Takes memory from the pool; NULL if there is no room. */
void *mr_engine_allocate(uint32_t bytes);
void mr_engine_free(void *block);
/*
 * Changes the size of a block, which grows in place if it can. Returns NULL if there is no room; the old block then
 * stays valid.
 */
void *mr_engine_resize(void *block, uint32_t bytes);

/* WAMR only: the first call takes a block of the system's heap, and keeps it until the engine stops. A machine whose
 * linear memory fits this reserve needs no room for it in the pool. */
void mr_engine_reserve(uint32_t bytes);

/*
 * Registers the functions of an import module. The engine keeps the table, and may sort it. Returns whether it had
 * room.
 */
int mr_engine_register(const char *module, mr_import *imports, uint32_t count);

/* Returns 0, or -1 with the reason in `error`. Either way, mr_instance_close releases what was taken. */
int mr_instance_open(mr_instance *instance, const mr_instance_options *options, char error[MR_ENGINE_ERROR]);
void mr_instance_close(mr_instance *instance);

/* An exported function; NULL if there is none of that name. */
void *mr_instance_function(mr_instance *instance, const char *name);

/*
 * Calls a function. `words` holds the arguments, and the result overwrites its first elements. After a trap or a stack
 * overflow, `error` has the reason.
 */
mr_call_result mr_instance_call(mr_instance *instance, void *function, uint32_t *words, uint32_t count,
                                char error[MR_ENGINE_ERROR]);

/* For imports: the instance that calls. */
mr_instance *mr_instance_of(void *environment);

/* For imports: ends the call with a trap. It may return: then the import must do so too, and its result is ignored. */
void mr_instance_trap(mr_instance *instance, const char *reason);

/* Takes linear memory, aligned to 8 and filled with 0. Returns its address, or 0 if there is no room. */
uint32_t mr_instance_allocate(mr_instance *instance, uint32_t bytes);
void mr_instance_free(mr_instance *instance, uint32_t address);

#ifdef __cplusplus
}
#endif

#endif
