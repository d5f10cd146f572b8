add_subdirectory(proto)

spool_extend(spool_format
  SOURCES *.cc
  HOT avro_decode.cc avro_encode.cc record_encoder.cc
  PRIVATE simdjson::simdjson spool_protobuf_image)
