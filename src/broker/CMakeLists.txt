spool_library(spool_broker
  HOT partition/batch_validator.cc
  FEWER_CHECKS
  PUBLIC spool_net spool_controller spool_quorum spool_security spool_tier
  PRIVATE spool_re2)
# Every library that is loaded slows down each start.
target_link_options(spool_broker INTERFACE LINKER:--as-needed)
