# Each .cc of messages/ compiles a family of messages, so that no other file pays for the templates.
spool_extend(spool_network SOURCES *.cc messages/*.cc)
