spool_library(spool_security PUBLIC spool_net)
