spool_library(spool_pipeline
  HOT copy_sink.cc held_results.cc input_queue.cc program_stage.cc results.cc stream_*.cc
  USES_BACKEND FEWER_CHECKS
  PUBLIC spool_reading
  PRIVATE PkgConfig::XXHASH)
