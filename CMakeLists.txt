cmake_minimum_required(VERSION 3.25)
project(spool VERSION 0.3.0 LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
include(GNUInstallDirs)

string(COMPARE NOTEQUAL ${CMAKE_SOURCE_DIR} ${PROJECT_SOURCE_DIR} is_subproject)
option(SPOOL_LIBRARY_ONLY "Build libspool without the program and its broker" ${is_subproject})
option(SPOOL_WERROR "Treat warnings as errors (the presets do)" OFF)
set(SPOOL_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize takes them")

add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER sh ${PROJECT_SOURCE_DIR}/.packaging/ccache.sh ${PROJECT_SOURCE_DIR})
  set(CMAKE_C_COMPILER_LAUNCHER ${CMAKE_CXX_COMPILER_LAUNCHER})
endif()

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
find_package(fmt REQUIRED)
find_package(tl-expected REQUIRED)
find_package(Snappy REQUIRED)
find_package(ZLIB REQUIRED)
# Only its headers: the library is opened by nodes that talk TLS.
find_package(OpenSSL 3 REQUIRED)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
# Only its headers: the library is opened by the first HTTP request.
find_path(CURL_INCLUDE_DIR curl/curl.h REQUIRED)

# Sets `out` to those of the given flags that this compiler supports for this architecture.
include(CheckCXXCompilerFlag)
function(spool_supported_flags out)
  set(CMAKE_REQUIRED_FLAGS -Werror)
  set(supported)
  foreach(flag IN LISTS ARGN)
    string(MAKE_C_IDENTIFIER "SPOOL_HAS${flag}" probe)
    check_cxx_compiler_flag(${flag} ${probe})
    if(${probe})
      list(APPEND supported ${flag})
    endif()
  endforeach()
  set(${out} ${supported} PARENT_SCOPE)
endfunction()
spool_supported_flags(SPOOL_CAST_ALIGN -Wcast-align=strict)
spool_supported_flags(SPOOL_HARDENING
  -fstack-protector-strong -fstack-clash-protection -fcf-protection)

add_library(spool_flags INTERFACE)
target_compile_options(spool_flags INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow -Wold-style-cast
  ${SPOOL_CAST_ALIGN} -Wnon-virtual-dtor -Woverloaded-virtual -Wformat=2 -Wimplicit-fallthrough
  -Wundef -Wextra-semi -Wunused-result)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(spool_flags INTERFACE
    -Wduplicated-cond -Wduplicated-branches -Wlogical-op -Wsuggest-override)
  # False positives of the optimizer in GCC 12, and of instrumented code in any version.
  if(SPOOL_SANITIZE OR
      (CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13 AND NOT CMAKE_BUILD_TYPE STREQUAL "Debug"))
    target_compile_options(spool_flags INTERFACE -Wno-restrict -Wno-maybe-uninitialized
      -Wno-array-bounds -Wno-stringop-overflow -Wno-dangling-pointer)
  elseif(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 15)
    target_compile_options(spool_flags INTERFACE -Wno-maybe-uninitialized)  # wrong on std::optional
  endif()
endif()
if(SPOOL_WERROR)
  target_compile_options(spool_flags INTERFACE -Werror)
endif()
if(SPOOL_SANITIZE)
  set(SPOOL_SANITIZE_FLAGS -fsanitize=${SPOOL_SANITIZE} -fno-omit-frame-pointer)
  if(SPOOL_SANITIZE MATCHES undefined)
    # A trap needs no table per check, which every start of the program would relocate and scan.
    # The vptr check cannot trap. A target's own options would come before -fsanitize and have no
    # effect, so spool_fewer_checks() sets a property that is read here.
    list(APPEND SPOOL_SANITIZE_FLAGS -fsanitize-undefined-trap-on-error -fno-sanitize=vptr
      $<$<BOOL:$<TARGET_PROPERTY:SPOOL_FEWER_CHECKS>>:-fno-sanitize=null,alignment,object-size,pointer-overflow,return,builtin>)
  endif()
  target_compile_options(spool_flags INTERFACE ${SPOOL_SANITIZE_FLAGS})
  # With the trap option UBSan's runtime is left out, whose tables every leak check would scan.
  target_link_options(spool_flags INTERFACE ${SPOOL_SANITIZE_FLAGS}
    $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  target_compile_options(spool_flags INTERFACE
    -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -D_GLIBCXX_ASSERTIONS ${SPOOL_HARDENING})
  target_link_options(spool_flags INTERFACE -Wl,-z,relro -Wl,-z,now
    $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-pie>)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  target_compile_definitions(spool_flags INTERFACE _GLIBCXX_ASSERTIONS)
endif()

# Sanitizer builds are compiled to be run once: a precompiled header of what nearly every file
# includes takes a third off. Not in the release build, where each file must include what it uses.
function(spool_precompile target)
  if(SPOOL_SANITIZE)
    target_compile_options(${target} PRIVATE -fpch-preprocess)
    target_precompile_headers(${target} PRIVATE ${ARGN})
  endif()
endfunction()

# Drops the UBSan checks that are slowest to compile, most of whose faults ASan also finds. Not for
# code that parses files, messages or user input.
function(spool_fewer_checks)
  set_target_properties(${ARGN} PROPERTIES SPOOL_FEWER_CHECKS ON)
endfunction()

# lib: storage only, no network, no command line.
file(GLOB_RECURSE SPOOL_LIB_SOURCES CONFIGURE_DEPENDS lib/*.cc)
add_library(libspool STATIC ${SPOOL_LIB_SOURCES})
set_target_properties(libspool PROPERTIES OUTPUT_NAME spool)
target_include_directories(libspool PUBLIC lib)
target_link_libraries(libspool
  PUBLIC tl::expected
  PRIVATE spool_flags fmt::fmt Snappy::snappy ZLIB::ZLIB PkgConfig::ZSTD PkgConfig::LZ4
          PkgConfig::XXHASH PkgConfig::ISAL Threads::Threads ${CMAKE_DL_LIBS})
spool_precompile(libspool <algorithm> <functional> <map> <optional> <string> <vector> <fmt/format.h>
  <tl/expected.hpp>)

# src: everything that speaks to a network; each library only knows those above it.
# wire and kafka: the messages of the Kafka protocol. Each .cc of src/kafka/messages compiles a
# family of them, so that nobody else pays for the templates.
file(GLOB SPOOL_WIRE_SOURCES CONFIGURE_DEPENDS src/wire/*.cc src/kafka/*.cc src/kafka/messages/*.cc)
add_library(spool_wire STATIC ${SPOOL_WIRE_SOURCES})
target_include_directories(spool_wire PUBLIC src)
target_link_libraries(spool_wire PUBLIC libspool PRIVATE spool_flags fmt::fmt)
spool_precompile(spool_wire <algorithm> <deque> <map> <memory> <optional> <string> <variant> <vector>
  <fmt/format.h> <tl/expected.hpp>)

# net: loops, connections, listeners, TLS; knows no Kafka.
file(GLOB SPOOL_NET_SOURCES CONFIGURE_DEPENDS src/net/*.cc)
add_library(spool_net STATIC ${SPOOL_NET_SOURCES})
target_include_directories(spool_net SYSTEM PUBLIC ${OPENSSL_INCLUDE_DIR}
  PRIVATE ${CURL_INCLUDE_DIR})
target_link_libraries(spool_net PUBLIC spool_wire PkgConfig::UV
  PRIVATE spool_flags fmt::fmt Threads::Threads ${CMAKE_DL_LIBS})

# security: credentials, ACLs and quotas, independent of the broker.
file(GLOB SPOOL_SECURITY_SOURCES CONFIGURE_DEPENDS src/security/*.cc)
add_library(spool_security STATIC ${SPOOL_SECURITY_SOURCES})
target_link_libraries(spool_security PUBLIC spool_net PRIVATE spool_flags fmt::fmt)

# tier: offloading segments to an object store, and reading them back.
file(GLOB SPOOL_TIER_SOURCES CONFIGURE_DEPENDS src/tier/*.cc)
add_library(spool_tier STATIC ${SPOOL_TIER_SOURCES})
target_link_libraries(spool_tier PUBLIC spool_net PRIVATE spool_flags fmt::fmt Threads::Threads)

# client: the native client of the Kafka protocol, and client properties.
file(GLOB_RECURSE SPOOL_CLIENT_SOURCES CONFIGURE_DEPENDS src/client/*.cc)
add_library(spool_client STATIC ${SPOOL_CLIENT_SOURCES})
target_link_libraries(spool_client PUBLIC spool_security
  PRIVATE spool_flags fmt::fmt Threads::Threads)

# directory: the backend interfaces, and their implementation for a directory. It reads a node's
# vote file, which needs no consensus library.
add_library(spool_vote_file STATIC src/replication/quorum/vote_file.cc)
target_link_libraries(spool_vote_file PUBLIC spool_wire PRIVATE spool_flags fmt::fmt)
file(GLOB SPOOL_DIRECTORY_SOURCES CONFIGURE_DEPENDS src/backend/*.cc src/backend/directory/*.cc)
add_library(spool_directory STATIC ${SPOOL_DIRECTORY_SOURCES})
target_link_libraries(spool_directory PUBLIC spool_client spool_tier
  PRIVATE spool_vote_file spool_flags fmt::fmt Threads::Threads PkgConfig::XXHASH)
spool_fewer_checks(spool_directory)

add_subdirectory(src/api)
if(SPOOL_LIBRARY_ONLY)
  return()
endif()

find_package(CLI11 REQUIRED)
find_package(simdjson REQUIRED)
find_package(date REQUIRED)
# Newer versions of RE2 need much of Abseil. pkg-config takes minutes to resolve that, and loading
# it would nearly double the time that a command takes to start, so both are linked statically.
find_path(RE2_INCLUDE_DIR re2/re2.h REQUIRED)
find_library(RE2_ARCHIVE NAMES libre2.a re2 REQUIRED)
cmake_path(REPLACE_FILENAME RE2_ARCHIVE libabsl_*.a OUTPUT_VARIABLE abseil_pattern)
file(GLOB ABSEIL_ARCHIVES ${abseil_pattern})
# Only its header: the library is opened by the commands that ask a cluster.
pkg_check_modules(RDKAFKA REQUIRED rdkafka>=2.0)
# Versions before 0.22.1 lose committed entries. Linked statically: it must be the one that was tested.
pkg_check_modules(RAFT REQUIRED raft>=0.22.1)
find_library(RAFT_ARCHIVE libraft.a HINTS ${RAFT_LIBRARY_DIRS} REQUIRED)

# peer: what the nodes of a cluster say to each other.
file(GLOB SPOOL_PEER_SOURCES CONFIGURE_DEPENDS src/replication/peer/*.cc)
add_library(spool_peer STATIC ${SPOOL_PEER_SOURCES})
target_link_libraries(spool_peer PUBLIC spool_net
  PRIVATE spool_flags fmt::fmt Threads::Threads)

# quorum: their consensus on metadata. Its part in C has flags of its own.
file(GLOB SPOOL_CONSENSUS_SOURCES CONFIGURE_DEPENDS src/replication/quorum/*.c)
add_library(spool_consensus STATIC ${SPOOL_CONSENSUS_SOURCES})
target_include_directories(spool_consensus PUBLIC src)
target_compile_options(spool_consensus PRIVATE
  -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow -Wundef $<$<BOOL:${SPOOL_WERROR}>:-Werror>)
if(SPOOL_SANITIZE)
  target_compile_options(spool_consensus PRIVATE ${SPOOL_SANITIZE_FLAGS})
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  target_compile_options(spool_consensus PRIVATE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3
    ${SPOOL_HARDENING})
endif()
target_link_libraries(spool_consensus PRIVATE ${RAFT_ARCHIVE})
file(GLOB SPOOL_QUORUM_SOURCES CONFIGURE_DEPENDS src/replication/quorum/*.cc)
list(FILTER SPOOL_QUORUM_SOURCES EXCLUDE REGEX "/vote_file\\.cc$")
add_library(spool_quorum STATIC ${SPOOL_QUORUM_SOURCES})
target_link_libraries(spool_quorum PUBLIC spool_peer spool_vote_file
  PRIVATE spool_consensus spool_flags fmt::fmt Threads::Threads)

# rdkafka: any Kafka cluster, through librdkafka.
file(GLOB SPOOL_RDKAFKA_SOURCES CONFIGURE_DEPENDS src/rdkafka/*.cc)
add_library(spool_rdkafka STATIC ${SPOOL_RDKAFKA_SOURCES})
target_include_directories(spool_rdkafka SYSTEM PUBLIC ${RDKAFKA_INCLUDE_DIRS})
target_link_libraries(spool_rdkafka PUBLIC spool_client
  PRIVATE spool_flags fmt::fmt Threads::Threads ${CMAKE_DL_LIBS})

# registry: the schema registry client.
file(GLOB SPOOL_REGISTRY_SOURCES CONFIGURE_DEPENDS src/registry/*.cc)
add_library(spool_registry STATIC ${SPOOL_REGISTRY_SOURCES})
target_link_libraries(spool_registry PUBLIC spool_client
  PRIVATE spool_flags fmt::fmt simdjson::simdjson)

# backend: the implementation for a Kafka cluster, and what works on both.
file(GLOB_RECURSE SPOOL_BACKEND_SOURCES CONFIGURE_DEPENDS src/backend/*.cc)
list(REMOVE_ITEM SPOOL_BACKEND_SOURCES ${SPOOL_DIRECTORY_SOURCES})
add_library(spool_backend STATIC ${SPOOL_BACKEND_SOURCES})
target_link_libraries(spool_backend PUBLIC spool_directory spool_rdkafka
  PRIVATE spool_quorum spool_security spool_flags fmt::fmt Threads::Threads)

# controller: what several servers agree on and how one partition is replicated; pure decisions.
file(GLOB SPOOL_CONTROLLER_SOURCES CONFIGURE_DEPENDS src/replication/controller/*.cc)
add_library(spool_controller STATIC ${SPOOL_CONTROLLER_SOURCES})
target_link_libraries(spool_controller PUBLIC spool_wire PRIVATE spool_flags fmt::fmt)

# broker: a directory as a Kafka broker.
file(GLOB_RECURSE SPOOL_BROKER_SOURCES CONFIGURE_DEPENDS src/broker/*.cc)
add_library(spool_broker STATIC ${SPOOL_BROKER_SOURCES})
target_link_libraries(spool_broker PUBLIC spool_net spool_controller spool_quorum spool_security
  spool_tier PRIVATE spool_flags fmt::fmt Threads::Threads)
target_include_directories(spool_broker SYSTEM PRIVATE ${RE2_INCLUDE_DIR})
target_link_libraries(spool_broker PRIVATE "$<LINK_GROUP:RESCAN,${RE2_ARCHIVE},${ABSEIL_ARCHIVES}>")
# Every library that is loaded slows down each start.
target_link_options(spool_broker INTERFACE LINKER:--as-needed)
spool_precompile(spool_broker <algorithm> <functional> <map> <optional> <string> <variant> <vector>
  <fmt/format.h> <tl/expected.hpp>)

# cmd: the program; everything but main is a library, so that unit tests reach it.
file(GLOB_RECURSE SPOOL_CMD_SOURCES CONFIGURE_DEPENDS cmd/*.cc)
list(FILTER SPOOL_CMD_SOURCES EXCLUDE REGEX "/main\\.cc$|/cmd/schema/proto/")
add_subdirectory(cmd/schema/proto)
# The parsers of records, schemas and offset files are compiled apart, with all sanitizer checks.
set(parsers "/cmd/(format/|schema/|cli/(values|offset_spec|escapes|utf8)|reading/format_out|reset_offsets/offsets_text)")
set(SPOOL_PARSER_SOURCES ${SPOOL_CMD_SOURCES})
list(FILTER SPOOL_PARSER_SOURCES INCLUDE REGEX ${parsers})
list(FILTER SPOOL_CMD_SOURCES EXCLUDE REGEX ${parsers})
add_library(spool_parsers OBJECT ${SPOOL_PARSER_SOURCES})
target_include_directories(spool_parsers PRIVATE cmd)
target_link_libraries(spool_parsers
  PRIVATE spool_registry spool_flags fmt::fmt simdjson::simdjson date::date)
add_library(spool_cmd STATIC ${SPOOL_CMD_SOURCES} $<TARGET_OBJECTS:spool_parsers>)
target_include_directories(spool_cmd PUBLIC cmd)
set_source_files_properties(cmd/version.cc PROPERTIES
  COMPILE_DEFINITIONS SPOOL_VERSION="${PROJECT_VERSION}")
target_link_libraries(spool_cmd PUBLIC libspool spool_broker spool_backend spool_registry
  PRIVATE spool_flags fmt::fmt CLI11::CLI11 simdjson::simdjson date::date Threads::Threads
          ZLIB::ZLIB PkgConfig::ZSTD PkgConfig::XXHASH)
target_link_libraries(spool_cmd PRIVATE spool_protobuf_image)
spool_precompile(spool_cmd <algorithm> <functional> <map> <optional> <string> <vector>
  <fmt/format.h> <tl/expected.hpp>)
add_executable(spool cmd/main.cc)
target_link_libraries(spool PRIVATE spool_cmd spool_flags)
add_dependencies(spool spool_shared)  # so that this target is enough for `cmake --install`
spool_fewer_checks(spool_rdkafka spool_backend spool_broker spool_cmd)

install(TARGETS spool RUNTIME)
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} RENAME copyright)
foreach(section 1 5 7 8)
  file(GLOB pages CONFIGURE_DEPENDS man/*.${section})
  install(FILES ${pages} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
endforeach()
# bash looks for the bare name of the command.
install(FILES completions/spool.bash RENAME spool
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES completions/spool.fish
  DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
# Debian's zsh looks into vendor-completions below /usr, and any zsh into site-functions below its
# own prefix and /usr/local. Which one is meant is known when the files are installed.
install(CODE "
  set(zsh site-functions)
  if(CMAKE_INSTALL_PREFIX MATCHES \"^(.*/_CPack_Packages/.*)?/usr$\")
    set(zsh vendor-completions)
  endif()
  file(INSTALL \"${PROJECT_SOURCE_DIR}/completions/_spool\"
    DESTINATION \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATADIR}/zsh/\${zsh}\")")

# The unit names the program by where it will be, which is known when the files are installed.
install(CODE "
  string(REGEX REPLACE \"^.*/_CPack_Packages/.*/usr$\" /usr prefix \"\${CMAKE_INSTALL_PREFIX}\")
  set(SPOOL_BINDIR \"\${prefix}/${CMAKE_INSTALL_BINDIR}\")
  configure_file(\"${PROJECT_SOURCE_DIR}/src/broker/spool.service.in\"
    \"${PROJECT_BINARY_DIR}/spool.service\" @ONLY)
  file(INSTALL \"${PROJECT_BINARY_DIR}/spool.service\"
    DESTINATION \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system\")")

# cpack makes a Debian package.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME spool)
set(CPACK_PACKAGE_VENDOR "the spool developers")
set(CPACK_PACKAGE_CONTACT "the spool developers <spool@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "log in Apache Kafka's format, without a server")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
"Topics, partitions, offsets, keys and headers, kept in a directory in the
format of Apache Kafka's own log. Shell pipelines append records and read
them back, many processes at the same time; no daemon runs. Logs that a
broker wrote can be read, and appended to while the broker is stopped.
Includes libspool, the C library for such directories, with its header.")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${PROJECT_SOURCE_DIR}/.packaging/deb.cmake)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION utils)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS
  "libavro24 | libavro23, libcurl4, libpcre2-8-0, libprotobuf32, librdkafka1, libssl3")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
include(CPack)

include(CTest)
if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
