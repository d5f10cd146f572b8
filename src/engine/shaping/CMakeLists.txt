# What gives a record its key, its time and its headers before it is stored.
spool_extend(spool_engine HOT *.cc)
