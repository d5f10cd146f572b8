spool_library(spool_engine
  HOT file_text.cc input.cc record_numbers.cc
  FEWER_CHECKS HOT_BATCH 22 COLD_BATCH 43
  PUBLIC spool_consume spool_backend
  PRIVATE PkgConfig::ISAL PkgConfig::ZSTD)
