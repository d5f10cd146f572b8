# The checks that keep a stage from storing split, outdated or unreadable records.
spool_extend(spool_engine HOT delimiter_guard.cc tombstone_guard.cc)
