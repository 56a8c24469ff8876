# The run loop of a board's node. Its header metalraft/core.h is the embedding's; what links it brings that library. Built
# alone it has the tests of all parts below it, which need no WAMR.
cmake_minimum_required(VERSION 3.16)
project(metalraft_node C)
set(CMAKE_C_STANDARD 99)
set(CMAKE_C_EXTENSIONS OFF)

option(METALRAFT_TESTS "Build the tests" ON)
if(METALRAFT_TESTS)
  enable_testing()
endif()

foreach(part flash frame kv seal)
  if(NOT TARGET mr_${part})
    add_subdirectory(../${part} ${CMAKE_CURRENT_BINARY_DIR}/${part})
  endif()
endforeach()

add_library(mr_node STATIC rpc_server.c ../console/console.c effects.c bootstrap.c ../console/line.c members.c node.c ../net/peers.c pending.c
  ../console/report.c snapshots.c wire.c)
target_include_directories(mr_node PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/../include ../console ../net ../settings)
target_link_libraries(mr_node PUBLIC mr_flash mr_frame mr_kv mr_seal)
target_compile_options(mr_node PRIVATE -Wall -Wextra -Werror -pedantic)

if(METALRAFT_TESTS)
  add_executable(node_parts_test test/parts_test.c ../console/line.c ../net/peers.c)
  target_include_directories(node_parts_test PRIVATE . ../include)
  target_compile_options(node_parts_test PRIVATE -Wall -Wextra -Werror -pedantic)
  target_link_libraries(node_parts_test mr_flash mr_frame mr_kv mr_seal)
  add_test(NAME node_parts COMMAND node_parts_test)
endif()
