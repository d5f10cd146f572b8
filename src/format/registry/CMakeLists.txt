spool_extend(spool_format PRIVATE simdjson::simdjson)
