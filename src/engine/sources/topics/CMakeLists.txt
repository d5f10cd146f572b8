# Topics as a source: subscriptions, start positions, decoding, filters and commits.
spool_extend(spool_consume HOT last_per_key.cc record_*.cc table_loader.cc topic_tail.cc)
