# Each .cc of messages/ compiles a family of messages, so that no other file pays for the templates.
spool_library(spool_protocol SOURCES *.cc messages/*.cc PUBLIC spool_wire)
