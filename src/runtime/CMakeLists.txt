spool_library(spool_format HOT_BATCH 20 HOT output.cc PUBLIC spool_directory)
