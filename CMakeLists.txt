cmake_minimum_required(VERSION 4.4)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS server/platform/config/version.h)
file(STRINGS server/platform/config/version.h version REGEX " kVersion = ")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" version "${version}")
set(CMAKE_BUILD_TYPE Release CACHE STRING "Release or Debug")
project(loomcache VERSION ${version} LANGUAGES CXX)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "LoomCache needs GCC 16, and ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
                      "docs/development/building.md says where to get it.")
endif()

option(BUILD_TESTING "Build the tests and the developers' tools" ON)
option(LOOM_FAILPOINTS "Link every program with working failpoints (tests only)" OFF)
option(LOOM_UNITY "Compile several sources as one translation unit" ON)
set(LOOM_SANITIZE "" CACHE STRING "Value for -fsanitize=, or empty")

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(CLI11 2.1 REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
find_package(RocksDB REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44.2)
pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing>=2.3)
pkg_check_modules(CARES REQUIRED IMPORTED_TARGET libcares)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.87)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
find_library(ZSTD_ARCHIVE libzstd.a REQUIRED)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
set(Boost_USE_STATIC_LIBS ON)
find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS context)
find_package(simdjson REQUIRED)
pkg_check_modules(RE2 REQUIRED IMPORTED_TARGET re2)
pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
find_library(STEMMER_LIBRARY stemmer REQUIRED)
find_library(LZF_LIBRARY lzf REQUIRED)
if(NOT LOOM_SANITIZE)  # Sanitizers bring an allocator of their own.
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
endif()

include(tools/cmake/console.cmake)
include(tools/cmake/lua.cmake)
include(tools/cmake/targets.cmake)

# Each library links only what it may include. Ninja compiles in this order, so the largest come
# first: otherwise one core finishes them while the others are idle.
loom_library(loom_commands FOLDERS server/commands CUT_BEFORE hashes observing session sorted_sets strings
             PRECOMPILE server/call/call.h LINK loom_api loom_http loom_sampling loom_operations)
loom_library(loom_families FOLDERS server/families CUT_BEFORE aggregation indexes queries bloom
             LINK loom_commands simdjson::simdjson PkgConfig::RE2 PkgConfig::UTF8PROC
                  PkgConfig::XXHASH ${STEMMER_LIBRARY})
loom_library(loom_shard FOLDERS server/shard PRECOMPILE server/client/session_context.h LINK loom_client loom_peer)
loom_library(loom_node FOLDERS server/node LINK loom_observe loom_transfer)
loom_library(loom_transfer FOLDERS server/transfer/psync server/transfer/backup LINK loom_shard loom_redis)
loom_library(loom_observe FOLDERS server/web server/info LINK loom_shard loom_console nlohmann_json::nlohmann_json)
loom_library(loom_partition FOLDERS server/partition/execution PRECOMPILE server/call/call.h LINK loom_notification)
loom_library(loom_replica FOLDERS server/partition/replica LINK loom_partition)
loom_library(loom_client FOLDERS server/client LINK loom_transaction loom_host loom_forwarding)
loom_library(loom_transaction FOLDERS server/transaction LINK loom_commands)
target_link_libraries(loom_transaction PRIVATE Boost::context)
# Dictionaries use the part of zstd's interface that may change in any version, so zstd is linked statically. The
# archive precedes RocksDB, which brings the shared zstd. Its symbols are hidden, or RocksDB would mix the two.
loom_library(loom_storage FOLDERS storage EXCLUDE "/failpoints_o(n|ff).cc$" REPLACEABLE posix_disk
             PRECOMPILE storage/keyspace/keyspace.h
             LINK loom_raft_core loom_failpoints ${ZSTD_ARCHIVE} -Wl,--exclude-libs,libzstd.a RocksDB::rocksdb-shared
                  PkgConfig::XXHASH PkgConfig::LZ4 PkgConfig::ISAL ${LZF_LIBRARY})
loom_library(loom_cluster FOLDERS server/cluster EXCLUDE "/cluster/(peer|forwarding)/" LINK loom_api loom_logging)
loom_library(loom_redis FOLDERS server/transfer/redis LINK loom_api)
loom_library(loom_changes FOLDERS server/transfer/changes LINK loom_redis)
loom_library(loom_peer FOLDERS server/cluster/peer LINK loom_cluster loom_forwarding loom_io)
loom_library(loom_host FOLDERS server/partition/host LINK loom_replica loom_participant)
loom_library(loom_api FOLDERS server/api LINK loom_replica loom_scripting)
loom_library(loom_participant FOLDERS server/partition/participant LINK loom_partition)
loom_library(loom_forwarding FOLDERS server/cluster/forwarding LINK loom_partition)
loom_library(loom_notification FOLDERS server/partition/notification LINK loom_call loom_raft)
loom_library(loom_sampling FOLDERS server/sampling LINK loom_call)
loom_library(loom_scripting FOLDERS server/scripting LINK loom_call)
target_link_libraries(loom_scripting PRIVATE loom_lua)
loom_library(loom_io FOLDERS server/platform/io REPLACEABLE dns_resolver process_memory spare_memory thread_probe
             LINK loom_logging PkgConfig::UV PkgConfig::CARES PkgConfig::OPENSSL Threads::Threads)
target_link_libraries(loom_io PRIVATE PkgConfig::URING PkgConfig::CURL)
loom_library(loom_call FOLDERS server/call REPLACEABLE ticks LINK loom_acl loom_storage)
# Log entries name commands and checkpoints name types. FindCommand and FindFamilyType are therefore
# declared low down, and defined with the families.
target_link_libraries(loom_storage INTERFACE loom_families)
set_target_properties(loom_call PROPERTIES LINK_INTERFACE_MULTIPLICITY 4)
loom_library(loom_config FOLDERS server/platform/config LINK loom_resp loom_discovery)
loom_library(loom_raft_core FOLDERS raft/core LINK PkgConfig::XXHASH)
loom_library(loom_discovery FOLDERS discovery LINK resolv)
loom_library(loom_acl FOLDERS server/platform/acl LINK loom_config PkgConfig::OPENSSL)
loom_library(loom_raft SOURCES raft/*.cc LINK loom_raft_core)
loom_library(loom_logging FOLDERS server/platform/logging LINK loom_config fmt::fmt spdlog::spdlog)
loom_library(loom_http FOLDERS server/http/protocol)
target_link_libraries(loom_http PRIVATE Boost::headers)
loom_library(loom_console FOLDERS server/http/console LINK loom_http loom_resp)
loom_embed_console(loom_console)
loom_library(loom_resp FOLDERS resp)
loom_library(loom_operations FOLDERS server/operations)
target_link_libraries(loom_http PRIVATE PkgConfig::OPENSSL)
if(LOOM_FAILPOINTS)
  loom_library(loom_failpoints SOURCES storage/disk/failpoints_on.cc LINK loom_storage)
else()
  loom_library(loom_failpoints SOURCES storage/disk/failpoints_off.cc)
endif()

# Objects, since the tests link them into a second server that has failpoints.
add_library(loom_main OBJECT server/main.cc)
target_link_libraries(loom_main PUBLIC loom_node)
if(TARGET PkgConfig::JEMALLOC)
  target_sources(loom_main PRIVATE server/large_buffers.cc)
  target_link_libraries(loom_io PUBLIC PkgConfig::JEMALLOC)
  target_compile_definitions(loom_io PRIVATE LOOM_JEMALLOC)
endif()
loom_share_headers(loom_commands loom_shard loom_node loom_transfer loom_observe loom_partition loom_replica
                   loom_client loom_transaction loom_cluster loom_redis loom_changes loom_peer loom_host
                   loom_participant loom_forwarding loom_api loom_families loom_main)
add_executable(loomcache)
target_link_libraries(loomcache PRIVATE loom_main)

if(BUILD_TESTING)
  enable_testing()
  pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
  add_subdirectory(tests)
endif()
add_subdirectory(tools)
