/*
 * With METALRAFT_ENGINE_HYBRID, a program has both wasm2c.c and wamr.c. Each then gives these four functions of metalraft/engine.h
 * its own names, and hybrid.c chooses between them. The pool is that of wamr.c. Only the core has imports and a heap, so those
 * functions are the ones of wasm2c.c.
 */
#ifndef MR_HYBRID_H
#define MR_HYBRID_H

#include "metalraft/engine.h"

int mr_compiled_open(mr_instance *instance, const mr_instance_options *options, char error[MR_ENGINE_ERROR]);
void mr_compiled_close(mr_instance *instance);
void *mr_compiled_function(mr_instance *instance, const char *name);
mr_call_result mr_compiled_call(mr_instance *instance, void *function, uint32_t *words, uint32_t count, char error[MR_ENGINE_ERROR]);

int mr_interpreted_open(mr_instance *instance, const mr_instance_options *options, char error[MR_ENGINE_ERROR]);
void mr_interpreted_close(mr_instance *instance);
void *mr_interpreted_function(mr_instance *instance, const char *name);
mr_call_result mr_interpreted_call(mr_instance *instance, void *function, uint32_t *words, uint32_t count, char error[MR_ENGINE_ERROR]);

#endif
