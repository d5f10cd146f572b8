spool_library(spool_files
  HOT file_text.cc input.cc record_numbers.cc
  USES_BACKEND FEWER_CHECKS
  PUBLIC spool_format
  PRIVATE PkgConfig::ISAL PkgConfig::ZSTD)
