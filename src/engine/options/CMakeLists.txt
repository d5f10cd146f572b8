# The options of a job, as plain values, and the rules that follow from them alone.
spool_library(spool_consume PUBLIC spool_format PRIVATE PkgConfig::XXHASH)
