spool_library(spool_reading
  HOT topic_tail.cc last_per_key.cc printer.cc record_*.cc
  USES_BACKEND
  PUBLIC spool_schema
  PRIVATE PkgConfig::XXHASH)
