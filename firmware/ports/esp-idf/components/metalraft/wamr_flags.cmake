# The flags that WAMR 2.4 needs to compile with ESP-IDF 6. Only WAMR gets them.

# WAMR's target may not exist yet, so this waits until all components are read.
function(metalraft_append_later library property value)
  cmake_language(EVAL CODE "cmake_language(DEFER DIRECTORY [[${CMAKE_SOURCE_DIR}]]
    CALL set_property TARGET ${library} APPEND PROPERTY ${property} [[${value}]])")
endfunction()

function(metalraft_add_wamr_flags library)
  # With memory protection, there is no MALLOC_CAP_EXEC. WAMR's interpreter never asks for executable memory.
  if(IDF_VERSION_MAJOR GREATER_EQUAL 6 AND NOT CONFIG_HEAP_HAS_EXEC_HEAP)
    metalraft_append_later(${library} COMPILE_DEFINITIONS MALLOC_CAP_EXEC=MALLOC_CAP_8BIT)
  endif()
  # WAMR's functions for files expect `struct stat` and renameat() from headers in which picolibc does not have them. Only WASI calls
  # those functions. WAMR also has assembler, which cannot include a header of C.
  if(IDF_VERSION_MAJOR GREATER_EQUAL 6 OR CONFIG_LIBC_PICOLIBC)
    foreach(flag "SHELL:-include sys/stat.h" -Wno-error=implicit-function-declaration)
      metalraft_append_later(${library} COMPILE_OPTIONS "$<$<COMPILE_LANGUAGE:C>:${flag}>")
    endforeach()
  endif()
endfunction()
