# Changing a pipeline: the refusals that keep results from doubling, and --rebuild.
spool_extend(spool_engine)
