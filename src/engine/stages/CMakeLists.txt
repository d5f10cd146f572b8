spool_extend(spool_engine)
