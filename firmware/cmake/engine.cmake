# Gives a target its engine and its modules. Needs sources.cmake.

# Makes a file a part of TARGET, as the array NAME. With DIGEST_ONLY the array is empty.
function(metalraft_embed TARGET NAME FILE)
  cmake_parse_arguments(EMBED DIGEST_ONLY "" "" ${ARGN})
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${NAME}.c)
  string(REPLACE metalraft_ "" digest ${NAME}.sha256)
  set(script ${METALRAFT_FIRMWARE}/cmake/embed.cmake)
  add_custom_command(OUTPUT ${source} BYPRODUCTS ${CMAKE_CURRENT_BINARY_DIR}/${digest}
    COMMAND ${CMAKE_COMMAND} -DFILE=${FILE} -DNAME=${NAME} -DOUTPUT=${source} -DDIGEST=${CMAKE_CURRENT_BINARY_DIR}/${digest}
            -DDIGEST_ONLY=${EMBED_DIGEST_ONLY} -P ${script}
    DEPENDS ${FILE} ${script} VERBATIM)
  target_sources(${TARGET} PRIVATE ${source})
endfunction()

# Translates modules to C, and lists them for engine/wasm2c.c. METALRAFT_TRANSLATED may name a directory that has the C already.
function(metalraft_translate TARGET)
  find_program(METALRAFT_NODE node)
  if(NOT METALRAFT_NODE AND NOT METALRAFT_TRANSLATED)
    message(FATAL_ERROR "The engines wasm2c and hybrid need Node, which is not on the path")
  endif()
  set(tool ${METALRAFT_FIRMWARE}/../host/tools/firmware/firmware-wasm2c.mjs)
  set(names "")
  foreach(file ${ARGN})
    list(LENGTH names number)
    set(source compiled_module_${number}.c compiled_module_${number}_previous.c)
    if(METALRAFT_TRANSLATED)
      list(TRANSFORM source PREPEND ${METALRAFT_TRANSLATED}/)
    else()
      list(TRANSFORM source PREPEND ${CMAKE_CURRENT_BINARY_DIR}/)
      add_custom_command(OUTPUT ${source} COMMAND ${METALRAFT_NODE} ${tool} ${file} mr_compiled_${number} ${source}
        DEPENDS ${file} ${tool} VERBATIM)
    endif()
    # A fused multiply-add rounds once where WebAssembly rounds twice.
    set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS "-O2;-w;-ffp-contract=off")
    target_sources(${TARGET} PRIVATE ${source})
    list(APPEND names mr_compiled_${number})
  endforeach()
  list(JOIN names ", " declared)
  list(JOIN names ", &" listed)
  set(table ${CMAKE_CURRENT_BINARY_DIR}/compiled_modules.c)
  file(GENERATE OUTPUT ${table} CONTENT "#include \"compiled.h\"
extern const mr_compiled_module ${declared};
const mr_compiled_module *const mr_compiled_modules[] = {&${listed}, 0};
")
  set_source_files_properties(${table} PROPERTIES GENERATED ON)
  target_sources(${TARGET} PRIVATE ${table})
endfunction()

# ENGINE is fast, classic, wasm2c, or hybrid, which has the fast interpreter; hybrid-classic has the other one. CORE is metalraft.wasm.
# Further files are the machines that wasm2c can run.
function(metalraft_engine TARGET ENGINE CORE)
  set(directory ${METALRAFT_FIRMWARE}/engine)
  if(ENGINE STREQUAL "wasm2c")
    metalraft_translate(${TARGET} ${CORE} ${ARGN})
  else()
    target_sources(${TARGET} PRIVATE ${directory}/wamr.c)
  endif()
  if(ENGINE MATCHES "^hybrid")
    metalraft_translate(${TARGET} ${CORE})
    target_sources(${TARGET} PRIVATE ${directory}/hybrid.c)
    target_compile_definitions(${TARGET} PRIVATE METALRAFT_ENGINE_HYBRID=1)
  endif()
  if(ENGINE MATCHES "^(fast|classic)$")
    metalraft_embed(${TARGET} metalraft_module ${CORE})
  else()
    metalraft_embed(${TARGET} metalraft_module ${CORE} DIGEST_ONLY)
    target_sources(${TARGET} PRIVATE ${directory}/wasm2c.c)
    target_include_directories(${TARGET} PRIVATE ${directory})
  endif()
  if(ENGINE MATCHES "^(fast|hybrid)$")
    target_compile_definitions(${TARGET} PRIVATE METALRAFT_INTERPRETER_FAST=1)
  endif()
endfunction()
