# Targets of libFuzzer for the firmware's parsers, with clang's sanitizers. `npm run fuzz:firmware` builds and runs them.

set(WAMR_BUILD_PLATFORM linux)
if(APPLE)
  set(WAMR_BUILD_PLATFORM darwin)
endif()
set(WAMR_BUILD_ALLOC_WITH_USAGE 1)
add_compile_definitions(METALRAFT_ARENA_BYTES=262144 METALRAFT_STACK_BYTES=65536 METALRAFT_MACHINE_STACK_BYTES=16384
  METALRAFT_POOL_BYTES=1048576)
add_compile_options(-g -O1 -fsanitize=address,undefined,fuzzer-no-link -fno-sanitize-recover=all)
add_link_options(-fsanitize=address,undefined,fuzzer)

function(metalraft_port)
  metalraft_node_parts()
  # Other projects' code is not the subject. Without instrumentation, it leaves more time for ours.
  foreach(library vmlib mr_mbedtls)
    target_compile_options(${library} PRIVATE -O2 -fno-sanitize=all)
  endforeach()
  # Nor are the core, the digests and the bench. They keep the checks of addresses, and guide nothing.
  set_property(SOURCE ${CMAKE_BINARY_DIR}/compiled_module_0.c base/sha256.c base/crc32c.c node/test/board.c node/test/cluster.c
    flash/test/nor_model.c TARGET_DIRECTORY metalraft mr_base APPEND PROPERTY COMPILE_OPTIONS -O2 -fno-sanitize=undefined,fuzzer-no-link)
  target_link_libraries(vmlib PUBLIC pthread m)
  add_library(fuzz_support STATIC ports/fuzz/support.c node/test/board.c node/test/cluster.c flash/test/nor_model.c)
  target_include_directories(fuzz_support PUBLIC flash/test node/test node/machine)
  target_compile_options(fuzz_support PUBLIC -Wall -Wextra -Werror -pedantic)
  target_link_libraries(fuzz_support PUBLIC mr_node metalraft)
  foreach(name chunks console datagrams flash machine messages)
    add_executable(${name} ports/fuzz/${name}.c)
    target_link_libraries(${name} PRIVATE fuzz_support)
  endforeach()
  set(esp ports/esp-idf)
  add_executable(example ${esp}/test/fuzz/example.c ${esp}/main/commands.c ${esp}/main/stored_settings.c ${esp}/components/metalraft/calls.c)
  target_include_directories(example PRIVATE ports/fuzz ${esp}/test/fuzz ${esp}/test/stubs ${esp}/main ${esp}/components/metalraft
    ${esp}/components/metalraft/include)
  target_compile_definitions(example PRIVATE _GNU_SOURCE)
  set_property(SOURCE ${esp}/test/fuzz/example.c APPEND PROPERTY COMPILE_OPTIONS -Wno-unused-parameter
    -Wno-gnu-zero-variadic-macro-arguments)
  target_link_libraries(example PRIVATE fuzz_support)
endfunction()
