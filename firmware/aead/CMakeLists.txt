# Sealed datagrams, and what they take of mbedTLS. Builds alone, or as a part. MBEDTLS_ROOT is a directory with mbedTLS 3's
# include/ and library/.
cmake_minimum_required(VERSION 3.16)
project(metalraft_aead C)
set(CMAKE_C_STANDARD 99)
set(CMAKE_C_EXTENSIONS OFF)

if(NOT TARGET mr_base)
  add_subdirectory(../base ${CMAKE_CURRENT_BINARY_DIR}/base)
endif()

if(NOT EXISTS ${MBEDTLS_ROOT}/library/chachapoly.c)
  message(FATAL_ERROR "MBEDTLS_ROOT is \"${MBEDTLS_ROOT}\", and there is no mbedTLS: see firmware/README.md")
endif()
set(MBEDTLS_SOURCES chacha20 chachapoly constant_time platform_util poly1305 sha256)
list(TRANSFORM MBEDTLS_SOURCES PREPEND ${MBEDTLS_ROOT}/library/)
list(TRANSFORM MBEDTLS_SOURCES APPEND .c)
add_library(mr_mbedtls STATIC ${MBEDTLS_SOURCES})
target_include_directories(mr_mbedtls SYSTEM PUBLIC ${MBEDTLS_ROOT}/include)
target_compile_definitions(mr_mbedtls PUBLIC MBEDTLS_CONFIG_FILE="${CMAKE_CURRENT_SOURCE_DIR}/mbedtls_parts.h")
# Every datagram passes through the cipher: built for speed, it takes half the instructions on rv32, and 0.5 KiB more flash.
set_source_files_properties(${MBEDTLS_ROOT}/library/chacha20.c ${MBEDTLS_ROOT}/library/poly1305.c PROPERTIES
  COMPILE_OPTIONS -O2)

add_library(mr_aead STATIC aead.c aead_keys.c aead_random.c cipher.c)
target_include_directories(mr_aead PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(mr_aead PUBLIC mr_base PRIVATE mr_mbedtls)
target_compile_options(mr_aead PRIVATE -Wall -Wextra -Werror -pedantic)

option(METALRAFT_TESTS "Build the tests" ON)
if(METALRAFT_TESTS)
  enable_testing()
  add_executable(aead_test aead_test.c)
  target_compile_options(aead_test PRIVATE -Wall -Wextra -Werror -pedantic)
  target_link_libraries(aead_test mr_aead)
  # The vectors are those of the TypeScript hosts, too.
  set(vectors ${CMAKE_CURRENT_SOURCE_DIR}/../../tests/host/transport/udp/sealed-datagrams.json)
  add_test(NAME aead COMMAND aead_test ${vectors})

  # The same by the PSA API, as on ESP-IDF 6. A checkout of mbedTLS has this header only after its own build.
  if(EXISTS ${MBEDTLS_ROOT}/library/psa_crypto_driver_wrappers.h)
    file(GLOB psa ${MBEDTLS_ROOT}/library/psa_*.c ${MBEDTLS_ROOT}/library/cipher*.c ${MBEDTLS_ROOT}/library/entropy*.c
      ${MBEDTLS_ROOT}/library/hmac_drbg.c ${MBEDTLS_ROOT}/library/md.c)
    add_executable(aead_psa_test aead_test.c aead.c aead_keys.c cipher.c ${psa})
    target_compile_definitions(aead_psa_test PRIVATE MR_CIPHER_PSA
      MBEDTLS_PSA_CRYPTO_C= MBEDTLS_CIPHER_C= MBEDTLS_ENTROPY_C= MBEDTLS_HMAC_DRBG_C= MBEDTLS_MD_C=)
    target_link_libraries(aead_psa_test mr_base mr_mbedtls)
    add_test(NAME aead_psa COMMAND aead_psa_test ${vectors})
  endif()
endif()
