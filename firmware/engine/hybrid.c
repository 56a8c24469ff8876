/* The hybrid engine: the core never changes, and is compiled by wasm2c. A machine may change at run time, and WAMR interprets it. */
#include "hybrid.h"

#include <string.h>

#include "compiled.h"

const char *mr_engine_name(void) { return "hybrid"; }

int mr_instance_open(mr_instance *instance, const mr_instance_options *options, char error[MR_ENGINE_ERROR]) {
  const mr_compiled_module *core = mr_compiled_modules[0];
  const int is_core = memcmp(options->sha256, core->sha256, sizeof core->sha256) == 0;
  const int status = is_core ? mr_compiled_open(instance, options, error) : mr_interpreted_open(instance, options, error);
  instance->is_compiled = is_core;
  return status;
}

void mr_instance_close(mr_instance *instance) {
  if (instance->is_compiled) mr_compiled_close(instance);
  else mr_interpreted_close(instance);
}

void *mr_instance_function(mr_instance *instance, const char *name) {
  return instance->is_compiled ? mr_compiled_function(instance, name) : mr_interpreted_function(instance, name);
}

mr_call_result mr_instance_call(mr_instance *instance, void *function, uint32_t *words, uint32_t count,
                                char error[MR_ENGINE_ERROR]) {
  return instance->is_compiled ? mr_compiled_call(instance, function, words, count, error)
                               : mr_interpreted_call(instance, function, words, count, error);
}
