# The sink of --dry-run, which prints what another sink would store.
spool_extend(spool_engine)
