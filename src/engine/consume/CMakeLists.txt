spool_library(spool_consume
  HOT column_scan.cc table_loader.cc topic_tail.cc last_per_key.cc format_out.cc print*.cc record_*.cc
      loop/record_feed.cc loop/stdout_sink.cc
  PUBLIC spool_format
  PRIVATE PkgConfig::XXHASH date::date)
