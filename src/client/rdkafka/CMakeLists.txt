spool_headers(spool_rdkafka_headers "${RDKAFKA_INCLUDE_DIRS}")

spool_library(spool_backend
  HOT producer*.cc reader.cc
  FEWER_CHECKS
  PUBLIC spool_network spool_rdkafka_headers)
