# Backups of a live log directory, and restoring them.
spool_extend(spool_engine)
