# What the nodes of a cluster say to each other.
spool_library(spool_replication SOURCES peer/*.cc PUBLIC spool_network)

# What the nodes agree on, and how one partition is replicated: decisions without I/O.
spool_extend(spool_replication SOURCES controller/*.cc)

# Their consensus on metadata.
file(GLOB quorum CONFIGURE_DEPENDS quorum/*.cc)
list(FILTER quorum EXCLUDE REGEX "/vote_file\\.cc$")

# Earlier versions lose committed entries, and consensus.c and members.c write into this version's
# internal fields. It is linked statically, so that an upgrade cannot replace it.
unset(RAFT_FOUND CACHE)  # for the same reason, the version is checked each time
pkg_check_modules(RAFT QUIET raft=0.22.1)
if(RAFT_FOUND)
  find_library(RAFT_ARCHIVE libraft.a HINTS ${RAFT_LIBRARY_DIRS})
endif()
if(NOT RAFT_FOUND OR NOT RAFT_ARCHIVE)
  spool_leave_out("clusters of its own brokers" "libraft.a of version 0.22.1 was not found")
  list(FILTER quorum EXCLUDE REGEX "/(changes|engine|node|node_join)\\.cc$")
  spool_extend(spool_replication SOURCES ${quorum})
  return()
endif()

# Its part in C has flags of its own.
file(GLOB sources CONFIGURE_DEPENDS quorum/*.c)
add_library(spool_consensus STATIC ${sources})
target_compile_options(spool_consensus PRIVATE
  -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow -Wundef $<$<BOOL:${SPOOL_WERROR}>:-Werror>)
if(SPOOL_SANITIZE)
  target_compile_options(spool_consensus PRIVATE ${SPOOL_SANITIZE_FLAGS})
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  target_compile_options(spool_consensus PRIVATE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3
    ${SPOOL_HARDENING})
endif()
target_link_libraries(spool_consensus PRIVATE spool_src_headers ${RAFT_ARCHIVE})
target_include_directories(spool_consensus SYSTEM PRIVATE ${RAFT_INCLUDE_DIRS})
set_source_files_properties(quorum/open.cc PROPERTIES
  COMPILE_DEFINITIONS SPOOL_RAFT_VERSION="${RAFT_VERSION}")
spool_extend(spool_replication SOURCES ${quorum} PRIVATE spool_consensus)
