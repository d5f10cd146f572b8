spool_library(spool_engine
  HOT file_text.cc input.cc record_numbers.cc
  FEWER_CHECKS HOT_BATCH 16 COLD_BATCH 34
  PUBLIC spool_consume spool_backend
  PRIVATE PkgConfig::ISAL PkgConfig::ZSTD)
