add_library(spool_src_headers INTERFACE)
target_include_directories(spool_src_headers INTERFACE ${PROJECT_SOURCE_DIR}/src)

spool_library(spool_network COLD_BATCH 38 HOT reader.cc writer.cc PUBLIC libspool spool_src_headers)
