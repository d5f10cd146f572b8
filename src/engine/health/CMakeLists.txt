# The reports and states of named jobs.
spool_extend(spool_engine HOT job_report.cc PRIVATE simdjson::simdjson)
