# Writes a file as a C array with its length and its digest (include/metalraft/module.h), and the digest as text:
#
#   cmake -DFILE=<file> -DNAME=<symbol> -DOUTPUT=<file> -DDIGEST=<file> [-DDIGEST_ONLY=ON] -P embed.cmake

file(SHA256 ${FILE} digest)
file(WRITE ${DIGEST} "${digest}\n")
string(REGEX REPLACE "(..)" "0x\\1," digest "${digest}")
set(bytes 0)
set(length 0)
if(NOT DIGEST_ONLY)
  file(READ ${FILE} bytes HEX)
  string(REPEAT "." 64 line)
  string(REGEX REPLACE "(${line})" "\\1\n" bytes "${bytes}")
  string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," bytes "${bytes}")
  set(length "sizeof ${NAME}")
endif()
file(WRITE ${OUTPUT} "/* Made by cmake/embed.cmake. */
#include \"metalraft/module.h\"

const uint8_t ${NAME}[] = {
${bytes}};
const uint32_t ${NAME}_bytes = ${length};
const uint8_t ${NAME}_sha256[32] = {${digest}};
")
