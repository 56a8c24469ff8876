# Builds the component and the example, by their own CMakeLists.txt, for a PC: against the stubs of this directory and a WAMR that
# has been built. tests/firmware/esp-idf/fakes.test.ts sets these variables:
#   WAMR_INCLUDE     directory of wasm_export.h      WAMR_LIBRARY   libvmlib.a of the chosen interpreter
#   MBEDTLS_LIBRARY  libmr_mbedtls.a              MBEDTLS_ROOT   the directory of its include/
#   SDKCONFIG        directory of sdkconfig.h and sdkconfig.cmake
#   COMPONENT        directory of the component
#   PARTITION        bytes of the log's partition
cmake_minimum_required(VERSION 3.19)
project(metalraft_esp_idf_test C)
set(CMAKE_C_STANDARD 99)
set(CMAKE_C_EXTENSIONS ON)
include(${SDKCONFIG}/sdkconfig.cmake)
include(idf.cmake)

include(${COMPONENT}/project_include.cmake)
include_directories(stubs ${SDKCONFIG} ${WAMR_INCLUDE} ${MBEDTLS_ROOT}/include)
add_compile_options(-Wall -Wextra -Werror)
# Pointers are twice as long as on a board, and so are the stacks.
add_compile_definitions(_GNU_SOURCE CONSOLE_STACK=262144 PINS_STACK=262144 RESTART_DELAY=0 MAX_SLEEP=3600000
  METALRAFT_MACHINE_STACK_BYTES=16384 FAKE_PARTITION_BYTES=${PARTITION} MBEDTLS_CONFIG_FILE="${CMAKE_SOURCE_DIR}/../../../aead/mbedtls_parts.h")

add_subdirectory(${COMPONENT} metalraft)
add_subdirectory(../main main)
target_compile_definitions(metalraft PRIVATE METALRAFT_STACK_BYTES=65536)
target_link_libraries(metalraft PUBLIC ${WAMR_LIBRARY} ${MBEDTLS_LIBRARY} pthread m)
target_link_libraries(main PUBLIC metalraft)

# WAMR's component is only a name here. picolibc/ compiles its files.
add_library(espressif__wasm-micro-runtime INTERFACE)

add_executable(example fakes.c)
target_link_libraries(example PRIVATE main)

# The example with a stack on which the core traps.
add_executable(example_trap fakes.c ../components/metalraft/replica.c)
target_include_directories(example_trap PRIVATE $<TARGET_PROPERTY:metalraft,INCLUDE_DIRECTORIES>)
target_compile_definitions(example_trap PRIVATE METALRAFT_STACK_BYTES=1024)
target_link_libraries(example_trap PRIVATE main)

# The example with a large machine, and too little RAM for the core beside it.
add_executable(example_crowded fakes.c ../components/metalraft/replica.c)
target_include_directories(example_crowded PRIVATE $<TARGET_PROPERTY:metalraft,INCLUDE_DIRECTORIES>)
target_compile_definitions(example_crowded PRIVATE METALRAFT_STACK_BYTES=4194304 MACHINE_NAME="large.wasm" MACHINE_CODE_BYTES=17000
  MACHINE_DATA_BYTES=700 MACHINE_STATE_BYTES=700 MACHINE_MEMORY_BYTES=2048
  metalraft_machine_file=metalraft_module metalraft_machine_file_bytes=metalraft_module_bytes)
target_link_libraries(example_crowded PRIVATE main)

# Another project, with an app_main and a machine of its own.
add_executable(own_project fakes.c own_project.c ../../../examples/counter.c)
target_link_libraries(own_project PRIVATE metalraft)

# The program of the guide, which tests/e2e/guide/boards.test.ts writes beside the build's directory. ESP-IDF allows unused parameters.
add_executable(guide_project EXCLUDE_FROM_ALL fakes.c guide_project.c)
target_include_directories(guide_project PRIVATE ${CMAKE_BINARY_DIR}/..)
target_compile_options(guide_project PRIVATE -Wno-unused-parameter)
target_link_libraries(guide_project PRIVATE metalraft)
