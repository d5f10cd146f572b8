# Versions before 0.22.1 lose committed entries. Linked statically: it must be the one that was tested.
pkg_check_modules(RAFT REQUIRED raft>=0.22.1)
find_library(RAFT_ARCHIVE libraft.a HINTS ${RAFT_LIBRARY_DIRS} REQUIRED)

# What the nodes of a cluster say to each other.
spool_library(spool_peer SOURCES peer/*.cc PUBLIC spool_net)

# Their consensus on metadata. Its part in C has flags of its own.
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
file(GLOB sources CONFIGURE_DEPENDS quorum/*.cc)
list(FILTER sources EXCLUDE REGEX "/vote_file\\.cc$")
spool_library(spool_quorum SOURCES ${sources} PUBLIC spool_peer spool_vote_file PRIVATE spool_consensus)

# What the nodes agree on, and how one partition is replicated: decisions without I/O.
spool_library(spool_controller SOURCES controller/*.cc PUBLIC spool_kafka)
