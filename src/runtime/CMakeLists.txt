spool_library(spool_format HOT_BATCH 26 HOT output.cc PUBLIC spool_directory)
