spool_library(spool_client
  SOURCES *.cc cluster/*.cc config/*.cc
  HOT cluster/native_producer.cc cluster/raw_batches.cc
  PUBLIC spool_security
  PRIVATE ZLIB::ZLIB PkgConfig::XXHASH)
