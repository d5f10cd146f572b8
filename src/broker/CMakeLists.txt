# Newer versions of RE2 need much of Abseil. pkg-config takes minutes to resolve that, and loading
# it would nearly double the time that a command takes to start, so both are linked statically.
find_path(RE2_INCLUDE_DIR re2/re2.h REQUIRED)
find_library(RE2_ARCHIVE NAMES libre2.a re2 REQUIRED)
cmake_path(REPLACE_FILENAME RE2_ARCHIVE libabsl_*.a OUTPUT_VARIABLE abseil_pattern)
file(GLOB ABSEIL_ARCHIVES ${abseil_pattern})
add_library(spool_re2 INTERFACE)
target_include_directories(spool_re2 SYSTEM INTERFACE ${RE2_INCLUDE_DIR})
target_link_libraries(spool_re2 INTERFACE "$<LINK_GROUP:RESCAN,${RE2_ARCHIVE},${ABSEIL_ARCHIVES}>")

spool_library(spool_broker
  HOT partition/batch_validator.cc
  FEWER_CHECKS
  PUBLIC spool_net spool_controller spool_quorum spool_security spool_tier
  PRIVATE spool_re2)
# Every library that is loaded slows down each start.
target_link_options(spool_broker INTERFACE LINKER:--as-needed)
