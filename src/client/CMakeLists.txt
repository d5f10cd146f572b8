spool_extend(spool_network
  SOURCES *.cc cluster/*.cc config/*.cc
  HOT cluster/native_producer.cc cluster/raw_batches.cc
  PRIVATE ZLIB::ZLIB PkgConfig::XXHASH)
