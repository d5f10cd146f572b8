# Files as a source of produce: their identity, rotation, decompression and disposal.
spool_extend(spool_engine
  HOT file_text.cc input.cc record_numbers.cc
  PRIVATE PkgConfig::ISAL PkgConfig::ZSTD)
