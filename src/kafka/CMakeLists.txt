# Each .cc of messages/ compiles a family of messages, so that no other file pays for the templates.
spool_library(spool_kafka HOT frame.cc messages/fetch.cc messages/produce.cc PUBLIC spool_wire)
