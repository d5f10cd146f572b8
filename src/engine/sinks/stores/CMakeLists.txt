# Tables and files as sinks, which store their positions together with the records.
spool_extend(spool_engine
  HOT *_store.cc new_columns.cc path_pattern.cc row_*.cc store_runner.cc state_rows.cc
      table_input.cc table_totals.cc)
