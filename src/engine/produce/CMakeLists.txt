spool_library(spool_produce
  HOT *_load_sink.cc feed_run.cc input_filter.cc record_loader.cc
  USES_BACKEND FEWER_CHECKS
  PUBLIC spool_files spool_programs)
