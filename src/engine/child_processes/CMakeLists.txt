# Child processes that run a user's command, and the shell around it.
spool_library(spool_engine
  FEWER_CHECKS HOT_BATCH 22 COLD_BATCH 43
  PUBLIC spool_consume spool_backend
  PRIVATE PkgConfig::XXHASH)

# bash parses the prelude in every run, so it is embedded without comments and indentation.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS prelude.sh)
file(READ prelude.sh prelude)
string(REGEX REPLACE "\n[\n\t]*(#[^\n]*\n[\n\t]*)*" "\n" prelude "\n${prelude}")
file(CONFIGURE OUTPUT shell_prelude.cc @ONLY CONTENT [[
#include "engine/child_processes/shell_command.h"
std::string_view spool::shell_prelude() { return R"prelude(@prelude@)prelude"; }
]])
target_sources(spool_engine_cold PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/shell_prelude.cc)
