# The loop of `spool consume`, which feeds a sink from topics, and its ending.
spool_extend(spool_consume HOT record_feed.cc)
