spool_extend(spool_format
  SOURCES *.cc readers/*.cc shapes/*.cc
  HOT avro_logical.cc byte_scan.cc cell_type.cc format_in.cc framing.cc json_*.cc
      linear_regex.cc local_zone.cc pattern.cc string_table.cc time_format.cc unpack.cc utf8.cc
      values.cc readers/*_input.cc readers/joined_lines.cc readers/plain_csv_rows.cc shapes/*.cc
  PRIVATE simdjson::simdjson spool_re2 PkgConfig::XXHASH)
