spool_extend(spool_network)
