spool_library(spool_health
  HOT job_report.cc
  USES_BACKEND FEWER_CHECKS
  PUBLIC spool_format spool_runtime
  PRIVATE simdjson::simdjson)
