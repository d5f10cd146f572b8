spool_library(spool_registry PUBLIC spool_client PRIVATE simdjson::simdjson)
