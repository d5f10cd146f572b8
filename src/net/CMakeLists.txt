spool_headers(spool_openssl_headers ${OPENSSL_INCLUDE_DIR})
spool_headers(spool_curl_headers ${CURL_INCLUDE_DIR})
spool_headers(spool_expat_headers ${EXPAT_INCLUDE_DIR})

spool_extend(spool_network
  HOT connection.cc loop.cc tls_stream.cc workers.cc
  PUBLIC PkgConfig::UV spool_openssl_headers
  PRIVATE spool_curl_headers spool_expat_headers simdjson::simdjson)
