# The loop of `spool produce`, which loads a source into a topic.
spool_extend(spool_engine HOT *_load_sink.cc feed_run.cc input_filter.cc record_loader.cc)
