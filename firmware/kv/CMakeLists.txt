# The key-value store. Builds alone, or as a part.
cmake_minimum_required(VERSION 3.16)
project(metalraft_kv C)
set(CMAKE_C_STANDARD 99)
set(CMAKE_C_EXTENSIONS OFF)

if(NOT TARGET mr_base)
  add_subdirectory(../base ${CMAKE_CURRENT_BINARY_DIR}/base)
endif()

add_library(mr_kv STATIC kv.c kv_machine.c kv_reader.c)
target_include_directories(mr_kv PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_include_directories(mr_kv PRIVATE ../flash)
target_link_libraries(mr_kv PUBLIC mr_base)
target_compile_options(mr_kv PRIVATE -Wall -Wextra -Werror -pedantic)

option(METALRAFT_TESTS "Build the tests" ON)
if(METALRAFT_TESTS)
  enable_testing()
  add_executable(kv_test kv_test.c)
  target_compile_options(kv_test PRIVATE -Wall -Wextra -Werror -pedantic)
  target_link_libraries(kv_test mr_kv)
  add_test(NAME kv COMMAND kv_test)
endif()
