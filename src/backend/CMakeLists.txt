# The files of this folder and resume/ are in directory/'s library, because libspool.so needs them.
spool_extend(spool_backend
  SOURCES deletion/*.cc kafka/*.cc reassign/*.cc security/*.cc
  HOT kafka/*_fetcher.cc kafka/kafka_producer.cc kafka/*_sender.cc
  PUBLIC spool_directory
  PRIVATE spool_replication)
