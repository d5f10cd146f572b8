spool_extend(spool_engine HOT change_*.cc key_index.cc row_format.cc table_topic.cc topic_rows.cc)
