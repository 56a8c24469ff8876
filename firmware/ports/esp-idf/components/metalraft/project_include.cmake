# Settings for WAMR, which is another component: so they are set for the whole build.

# WAMR asks engine/wamr.c for linear memory. This changes the allocator's parameters, so both must see the same value.
if(NOT CONFIG_METALRAFT_ENGINE_WASM2C)
  idf_build_set_property(COMPILE_DEFINITIONS WASM_MEM_ALLOC_WITH_USAGE=1 APPEND)
endif()

# The classic interpreter remembers the ends of blocks here. With the default of 64, a commit takes six times the instructions.
idf_build_set_property(COMPILE_DEFINITIONS BLOCK_ADDR_CACHE_SIZE=512 APPEND)

# This chip reads and writes words at any address. Xtensa chips do not.
if(CONFIG_IDF_TARGET_ESP32C3)
  idf_build_set_property(COMPILE_DEFINITIONS WASM_CPU_SUPPORTS_UNALIGNED_ADDR_ACCESS=1 APPEND)
endif()
