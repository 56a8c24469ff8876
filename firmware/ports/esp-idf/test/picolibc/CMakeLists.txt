# Compiles WAMR's own files for ESP-IDF against picolibc, the C library of ESP-IDF 6, with the flags that the component gives them.
# tests/firmware/esp-idf/wamr.test.ts sets WAMR_ROOT, SDKCONFIG and the toolchain of ports/qemu-rv32.
cmake_minimum_required(VERSION 3.19)
project(metalraft_picolibc_test C ASM)
include(${SDKCONFIG}/sdkconfig.cmake)
include(../idf.cmake)
include(../../components/metalraft/project_include.cmake)
add_subdirectory(../../components/metalraft metalraft EXCLUDE_FROM_ALL)

set(added ${CMAKE_BINARY_DIR}/added)
foreach(header dirent.h esp_pthread.h esp_timer.h freertos/FreeRTOS.h freertos/task.h pthread.h sys/socket.h sys/uio.h)
  file(WRITE ${added}/${header} "#include \"${CMAKE_SOURCE_DIR}/added.h\"\n")
endforeach()

set(shared ${WAMR_ROOT}/core/shared/platform)
file(GLOB sources ${shared}/esp-idf/*.c)
# That file is written against lwIP, not against the C library.
list(FILTER sources EXCLUDE REGEX "espidf_socket")
set(wamr espressif__wasm-micro-runtime)
add_library(${wamr} OBJECT ${sources} allocator.c ${WAMR_ROOT}/core/iwasm/common/arch/invokeNative_riscv.S)
target_include_directories(${wamr} PRIVATE ${added} ${SDKCONFIG} ${shared}/esp-idf ${shared}/include ${shared}/common/libc-util)
foreach(directory iwasm/common iwasm/include iwasm/interpreter shared/mem-alloc shared/utils)
  target_include_directories(${wamr} PRIVATE ${WAMR_ROOT}/core/${directory})
endforeach()
target_include_directories(${wamr} PRIVATE ../../../../base ../../../../include)
target_compile_definitions(${wamr} PRIVATE WASM_ENABLE_INTERP=1 BH_MALLOC=wasm_runtime_malloc BH_FREE=wasm_runtime_free)
target_compile_definitions(${wamr} PRIVATE _GNU_SOURCE _POSIX_TIMERS _POSIX_MONOTONIC_CLOCK)
# The warnings of ESP-IDF 6, and the one that WAMR turns off.
target_compile_options(${wamr} PRIVATE ${METALRAFT_ARCH} ${METALRAFT_LIBC} -Wall -Werror -Wno-error=unused-function
  -Wno-error=unused-variable -Wno-error=unused-but-set-variable -Wno-format)
