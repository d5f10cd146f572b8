spool_library(spool_runtime HOT output.cc PUBLIC spool_directory)
