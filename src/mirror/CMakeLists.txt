spool_library(spool_mirror HOT pacer.cc offset_ranges.cc FEWER_CHECKS PUBLIC spool_directory)
