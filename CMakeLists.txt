cmake_minimum_required(VERSION 3.25)
include(.packaging/compiler.cmake)
project(spool VERSION 0.4.0 LANGUAGES C CXX)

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
string(COMPARE EQUAL "${CMAKE_BUILD_TYPE}${SPOOL_SANITIZE}" Release is_release)
option(SPOOL_STATIC_LIBS "Link the program with static libraries where they exist" ${is_release})

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
find_package(fmt REQUIRED)
find_package(tl-expected REQUIRED)
find_package(ZLIB REQUIRED)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
find_package(Snappy REQUIRED)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)

include(.packaging/flags.cmake)
include(.packaging/library.cmake)
include(.packaging/manual.cmake)

# Each library depends only on those above it; tests/lint/includes.sh has the exact order.
add_subdirectory(lib)                     # storage: no network and no command line
add_subdirectory(src/wire)                # the encoding of the Kafka protocol
add_subdirectory(src/kafka)               # its messages
add_subdirectory(src/net)                 # event loops, listeners, TLS and HTTP
add_subdirectory(src/security)            # credentials, ACLs and quotas
add_subdirectory(src/tier)                # segments in an object store
add_subdirectory(src/client)              # the native Kafka client, and client properties
add_subdirectory(src/backend/directory)   # the backend interfaces, and topics in a directory
add_subdirectory(src/api)                 # libspool.so
if(SPOOL_LIBRARY_ONLY)
  return()
endif()

find_package(simdjson REQUIRED)
# Newer versions of RE2 need much of Abseil. pkg-config takes minutes to resolve that, and loading
# it would nearly double the time that a command takes to start, so both are linked statically.
find_path(RE2_INCLUDE_DIR re2/re2.h REQUIRED)
find_library(RE2_ARCHIVE NAMES libre2.a re2 REQUIRED)
cmake_path(REPLACE_FILENAME RE2_ARCHIVE libabsl_*.a OUTPUT_VARIABLE abseil_pattern)
file(GLOB ABSEIL_ARCHIVES ${abseil_pattern})
add_library(spool_re2 INTERFACE)
target_include_directories(spool_re2 SYSTEM INTERFACE ${RE2_INCLUDE_DIR})
target_link_libraries(spool_re2 INTERFACE "$<LINK_GROUP:RESCAN,${RE2_ARCHIVE},${ABSEIL_ARCHIVES}>")

add_subdirectory(src/replication)         # connections, consensus and the controller of a cluster
add_subdirectory(src/broker)              # a directory as a Kafka broker
add_subdirectory(src/rdkafka)             # the wrapper of librdkafka
add_subdirectory(src/registry)            # the schema registry client
add_subdirectory(src/backend)             # topics on any cluster
add_subdirectory(src/runtime)             # notices, the account, child processes and stdout
add_subdirectory(src/format)              # text to records, and records to text
add_subdirectory(src/schema)              # Avro and Protobuf
add_subdirectory(src/reading)             # subscriptions, filters and commits
add_subdirectory(src/files)               # input files: identity, rotation and disposal
add_subdirectory(src/pipeline)            # programs that process records
add_subdirectory(src/backup)              # backups of a live log directory
add_subdirectory(src/mirror)              # replay's pacing, offset translation and verbatim copy
if(SPOOL_STATIC_LIBS)
  add_subdirectory(src/linking)           # what replaces shared libraries in the program
endif()
add_subdirectory(cmd)                     # the program: options, wiring and reports

include(.packaging/install.cmake)
include(CTest)
if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
