# The posix port: one process, for tests, for development and to join a cluster from a PC.

set(WAMR_BUILD_PLATFORM linux)
if(APPLE)
  set(WAMR_BUILD_PLATFORM darwin)
endif()
set(WAMR_BUILD_ALLOC_WITH_USAGE 1)

# Room for many nodes in one process. WAMR takes the core's memory from the heap; compiled code has it in the pool.
add_compile_definitions(METALRAFT_ARENA_BYTES=16777216 METALRAFT_STACK_BYTES=65536 METALRAFT_MACHINE_STACK_BYTES=16384)
if(METALRAFT_INTERPRETER MATCHES "wasm2c|hybrid")
  add_compile_definitions(METALRAFT_POOL_BYTES=18874368)
else()
  add_compile_definitions(METALRAFT_POOL_BYTES=2097152)
endif()

include(${CMAKE_CURRENT_LIST_DIR}/node.cmake)

function(metalraft_port)
  add_executable(metalraft-posix ports/posix/main.c ports/posix/options.c ports/posix/bench.c)
  target_compile_options(metalraft-posix PRIVATE -Wall -Wextra -Werror)
  target_compile_definitions(metalraft-posix PRIVATE _POSIX_C_SOURCE=200809L)
  if(TARGET vmlib)
    target_link_libraries(vmlib PUBLIC pthread m)
  endif()
  target_link_libraries(metalraft-posix PRIVATE metalraft)
  metalraft_posix_node()
endfunction()
