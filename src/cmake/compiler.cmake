# Clang builds spool in less time than GCC, so it is preferred unless the caller names a compiler.
# Included before project().
if(NOT DEFINED CMAKE_CXX_COMPILER AND NOT DEFINED CMAKE_C_COMPILER AND NOT DEFINED ENV{CXX}
    AND NOT DEFINED ENV{CC} AND NOT DEFINED CMAKE_TOOLCHAIN_FILE AND NOT DEFINED PROJECT_NAME)
  find_program(SPOOL_CLANG clang-19)
  find_program(SPOOL_CLANGXX clang++-19)
  if(SPOOL_CLANG AND SPOOL_CLANGXX)
    set(CMAKE_C_COMPILER ${SPOOL_CLANG})
    set(CMAKE_CXX_COMPILER ${SPOOL_CLANGXX})
  endif()
endif()
