spool_library(spool_mirror HOT pacer.cc USES_BACKEND FEWER_CHECKS PUBLIC spool_backup)
