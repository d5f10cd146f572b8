# Connections to PostgreSQL and SQLite, and the values of their columns.
spool_headers(spool_database_headers "${PQ_INCLUDE_DIR};${SQLITE_INCLUDE_DIR}")
spool_extend(spool_engine HOT postgres.cc sql*.cc PRIVATE spool_database_headers)
