# The log on raw flash. Builds alone, or as a part.
cmake_minimum_required(VERSION 3.16)
project(metalraft_flash C)
set(CMAKE_C_STANDARD 99)
set(CMAKE_C_EXTENSIONS OFF)

if(NOT TARGET mr_base)
  add_subdirectory(../base ${CMAKE_CURRENT_BINARY_DIR}/base)
endif()

set(MR_FLASH_SOURCES flash_format.c flash_log.c flash_recovery.c flash_ring.c flash_state.c flash_walk.c)
add_library(mr_flash STATIC ${MR_FLASH_SOURCES})
target_include_directories(mr_flash PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(mr_flash PUBLIC mr_base)
target_compile_options(mr_flash PRIVATE -Wall -Wextra -Werror -pedantic)

option(METALRAFT_TESTS "Build the tests" ON)
if(METALRAFT_TESTS)
  enable_testing()

  # The whole log again, with pools of the size a test wants, and optimized: it is opened hundreds of thousands of times.
  function(add_flash_test name)
    add_executable(${name} ${ARGN} test/nor_model.c test/log_model.c ../base/crc32c.c ${MR_FLASH_SOURCES})
    target_include_directories(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} test ../base)
    target_compile_options(${name} PRIVATE -O2 -Wall -Wextra -Werror -pedantic)
    target_compile_definitions(${name} PRIVATE MR_CRC32C_WIDE)
  endfunction()

  add_flash_test(flash_cuts_small test/flash_cuts.c)
  target_compile_definitions(flash_cuts_small PRIVATE MR_FLASH_SMALL MR_FLASH_ENTRIES=32u MR_FLASH_PIECE=64u MR_FLASH_PIECES=6u)
  add_flash_test(flash_cuts test/flash_cuts.c)
  target_compile_definitions(flash_cuts PRIVATE MR_FLASH_ENTRIES=64u)
  add_flash_test(flash_test test/flash_test.c)
  target_compile_definitions(flash_test PRIVATE MR_FLASH_ENTRIES=32u MR_FLASH_PIECE=64u MR_FLASH_PIECES=6u)
  add_test(NAME flash COMMAND flash_test)

  # Sectors of 512 bytes, so that all that happens at their ends happens often; cuts inside every unit of 16 bytes.
  add_test(NAME flash_cuts_small COMMAND flash_cuts_small 10000 16 512 16 104 384 7)
  add_test(NAME flash_cuts_encrypted COMMAND flash_cuts_small 2000 16 512 16 104 384 7 encrypted)
  # Sectors of 4 KiB as on a chip; one cut inside every program, which are of at most a page.
  add_test(NAME flash_cuts COMMAND flash_cuts 10000 256 4096 12 128 512 7)
endif()
