# Standard output as a sink, with the acknowledgements of its reader.
spool_extend(spool_consume HOT column_scan.cc print_pool.cc stdout_sink.cc)
