# Six replacements in copies of two of WAMR's files, which save the fast interpreter an eighth of a commit's instructions.
#
# Operands. The loader notes where an operand lies in its function's frame as the number of a word, and the interpreter multiplies
# that by 4 at every use, 5,100 times in a commit. Here the loader multiplies, once: OPERAND in interpreter.h.
#
# Calls. The interpreter asks for the type of each argument and result. Where all of them are words, it need not: PASS_WORDS and
# RETURN_WORD.
#
# The files are known by their digests, those of the WAMR that firmware/ports/posix/Cargo.lock pins. Any other is left as it is.

set(KNOWN_INTERPRETER a0ac6b9378fe0c8c5205b028bfbad567628c3365861edc255f56b9b43a6ca51d)
set(KNOWN_LOADER 8d4433bd2adb100cfbec86e64876e9b5bb53e60e5d5ab21933c18ecda50b4452)

# Gives a target that compiles WAMR's files the copies instead. OPTIONS are the interpreter's.
function(metalraft_interpreter TARGET OPTIONS)
  set(WAMR ${WAMR_ROOT}/core/iwasm/interpreter)
  set(COPIES ${CMAKE_BINARY_DIR}/wamr)
  file(SHA256 ${WAMR}/wasm_interp_fast.c interpreter_digest)
  file(SHA256 ${WAMR}/wasm_loader.c loader_digest)
  if(NOT "${interpreter_digest} ${loader_digest}" STREQUAL "${KNOWN_INTERPRETER} ${KNOWN_LOADER}")
    message(STATUS "This WAMR is not the one that platform/interpreter.cmake knows: its interpreter stays as it is, and slower")
    return()
  endif()

  file(READ ${WAMR}/wasm_interp_fast.c interpreter)
  string(REPLACE "*(int16 *)(frame_ip" "OPERAND(frame_ip" interpreter "${interpreter}")
  string(REGEX REPLACE "(src|dst)_offsets\\[([0i])\\]" "OPERAND(\\1_offsets + \\2)" interpreter "${interpreter}")
  string(REPLACE "for (i = 0; i < cur_func->param_count; i++)" "PASS_WORDS() for (i = 0; i < cur_func->param_count; i++)"
    interpreter "${interpreter}")
  string(REPLACE "uint32 ret_idx;" "RETURN_WORD() uint32 ret_idx;" interpreter "${interpreter}")
  file(READ ${WAMR}/wasm_loader.c loader)
  string(REPLACE "emit_int16(ctx, offset)" "emit_int16(ctx, (offset) * 4)" loader "${loader}")
  string(REGEX REPLACE "(p_code_compiled - 2,[ \n]+local_offset)" "\\1 * 4" loader "${loader}")

  file(GENERATE OUTPUT ${COPIES}/wasm_interp_fast.c CONTENT "${interpreter}")
  file(GENERATE OUTPUT ${COPIES}/wasm_loader.c CONTENT "${loader}")
  set_source_files_properties(${COPIES}/wasm_interp_fast.c PROPERTIES GENERATED ON COMPILE_OPTIONS "${OPTIONS}")
  set_source_files_properties(${COPIES}/wasm_loader.c PROPERTIES GENERATED ON)
  get_target_property(sources ${TARGET} SOURCES)
  list(TRANSFORM sources REPLACE "^.*/core/iwasm/interpreter/(wasm_interp_fast|wasm_loader)\\.c$" "${COPIES}/\\1.c")
  set_target_properties(${TARGET} PROPERTIES SOURCES "${sources}")
endfunction()
