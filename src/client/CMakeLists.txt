spool_library(spool_client
  HOT cluster/fetch_group.cc cluster/native_producer.cc cluster/raw_*.cc
  PUBLIC spool_security)
