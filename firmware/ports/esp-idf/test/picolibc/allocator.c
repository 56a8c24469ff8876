/* WAMR takes its allocator as untyped pointers. This compiles only if the component's flags make the types agree. */
#include "wasm_memory.c"

#include "../../../../engine/wamr.c"

void *take_linear_memory(void) {
  malloc_func = take;
  realloc_func = resize;
  free_func = give;
  return malloc_func(Alloc_For_LinearMemory, 1);
}
