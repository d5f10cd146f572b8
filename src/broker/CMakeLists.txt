spool_library(spool_broker
  HOT partition/batch_validator.cc
  FEWER_CHECKS COLD_BATCH 23
  PUBLIC spool_replication
  PRIVATE spool_re2)
# Every library that is loaded slows down each start.
target_link_options(spool_broker INTERFACE LINKER:--as-needed)
