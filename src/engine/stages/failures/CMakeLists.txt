# What follows when a stage fails: dead letters, --max-failures and the hints.
spool_extend(spool_engine)
