add_subdirectory(proto)

spool_library(spool_schema
  SOURCES *.cc
  HOT avro_decode.cc avro_encode.cc record_encoder.cc
  PUBLIC spool_format spool_registry
  PRIVATE simdjson::simdjson spool_protobuf_image)
