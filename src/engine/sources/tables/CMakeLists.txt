# Database tables as a source: snapshots, PostgreSQL's changes, and comparisons.
spool_extend(spool_engine
  HOT capture_commits.cc change_*.cc key_index.cc logged_table.cc pgoutput.cc row_format.cc
      table_*.cc topic_rows.cc)
