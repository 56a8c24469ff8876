# The firmware: the portable host, an engine, and one port.
#
#   cmake -S firmware -B <directory> -DWAMR_ROOT=<directory> -DMBEDTLS_ROOT=<directory> [-DMETALRAFT_PORT=posix] [-DMETALRAFT_INTERPRETER=fast]
#
# WAMR_ROOT is a checkout of WAMR 2.4, which the engine wasm2c does not need; MBEDTLS_ROOT is one of mbedTLS 3. A port is a directory
# with a port.cmake, which sets the platform's options and adds its programs in a function metalraft_port().

cmake_minimum_required(VERSION 3.20)
project(metalraft_firmware C ASM)

set(METALRAFT_PORT posix CACHE STRING "directory of ports/ to build")
set(METALRAFT_INTERPRETER fast CACHE STRING "the engine: WAMR's interpreter fast or classic, wasm2c, or hybrid")
set(METALRAFT_MACHINES "" CACHE STRING "the .wasm machines that the engine wasm2c is to run")
set(METALRAFT_MODULE ${CMAKE_CURRENT_SOURCE_DIR}/../build/metalraft.wasm CACHE FILEPATH "the core to build in")
set(METALRAFT_MACHINE_SOURCES "" CACHE STRING "C files of a machine for metalraft-node, with metalraft_app_machine()")
set(WAMR_ROOT "" CACHE PATH "directory with WAMR's core/ and build-scripts/")
set(MBEDTLS_ROOT "" CACHE PATH "directory with mbedTLS's include/ and library/")

if(NOT METALRAFT_INTERPRETER MATCHES "^(fast|classic|wasm2c|hybrid)$")
  message(FATAL_ERROR "METALRAFT_INTERPRETER is \"${METALRAFT_INTERPRETER}\": there are fast, classic, wasm2c and hybrid")
endif()
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()

set(CMAKE_C_STANDARD 99)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)

include(cmake/sources.cmake)
include(cmake/engine.cmake)
include(ports/${METALRAFT_PORT}/port.cmake)
if(NOT METALRAFT_INTERPRETER STREQUAL "wasm2c")
  include(cmake/wamr.cmake)
endif()

# The tests of the portable parts are built where those parts are built alone.
set(METALRAFT_TESTS OFF CACHE BOOL "build the tests of the portable parts")
add_subdirectory(base)

add_library(metalraft STATIC ${METALRAFT_CORE_SOURCES} remote/digest.c remote/effects.c remote/remote.c remote/stream.c)
metalraft_engine(metalraft ${METALRAFT_INTERPRETER} ${METALRAFT_MODULE} ${METALRAFT_MACHINES})
target_include_directories(metalraft PUBLIC include)
target_compile_options(metalraft PRIVATE -Wall -Wextra -Werror)
target_link_libraries(metalraft PRIVATE mr_base m)
if(TARGET vmlib)
  target_link_libraries(metalraft PUBLIC vmlib)
endif()

# The portable parts of a whole node, for the ports that build one.
function(metalraft_node_parts)
  foreach(part flash frame kv aead node)
    if(NOT TARGET mr_${part})
      add_subdirectory(${CMAKE_SOURCE_DIR}/${part} ${CMAKE_BINARY_DIR}/parts/${part})
    endif()
  endforeach()
endfunction()

metalraft_port()
