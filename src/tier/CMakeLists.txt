spool_library(spool_tier PUBLIC spool_net)
