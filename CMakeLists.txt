cmake_minimum_required(VERSION 3.25)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS server/config/version.h)
file(STRINGS server/config/version.h version REGEX " kVersion = ")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" version "${version}")
set(CMAKE_BUILD_TYPE Release CACHE STRING "Release or Debug")
project(loomcache VERSION ${version} LANGUAGES CXX)

option(BUILD_TESTING "Build the tests and the developers' tools" ON)
option(LOOM_FAILPOINTS "Link every program with working failpoints (tests only)" OFF)
option(LOOM_UNITY "Compile several sources as one translation unit" ON)
set(LOOM_SANITIZE "" CACHE STRING "Value for -fsanitize=, or empty")

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(tl-expected REQUIRED)
find_package(RocksDB REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44.2)  # See EventLoop::WaitLending.
pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing>=2.3)
pkg_check_modules(CARES REQUIRED IMPORTED_TARGET libcares)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
find_path(HTTP_PARSER_INCLUDE http_parser.h REQUIRED)  # It brings no file for pkg-config.
find_library(HTTP_PARSER_LIBRARY http_parser REQUIRED)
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
loom_library(loom_commands SOURCES server/commands/*.cc server/commands/*/*.cc
             PRECOMPILE server/call/call.h LINK loom_replica loom_scripting loom_http loom_sampling)
loom_library(loom_families SOURCES server/families/*.cc server/families/*/*.cc
             LINK loom_commands simdjson::simdjson PkgConfig::RE2 PkgConfig::UTF8PROC
                  PkgConfig::XXHASH ${STEMMER_LIBRARY})
loom_library(loom_shard SOURCES server/shard/*.cc PRECOMPILE server/client/session_context.h
             LINK loom_client loom_peer)
loom_library(loom_node SOURCES server/node/*.cc LINK loom_admin loom_psync)
loom_library(loom_psync SOURCES server/psync/*.cc LINK loom_shard loom_interop)
loom_library(loom_admin SOURCES server/admin/*.cc LINK loom_shard loom_console)
loom_library(loom_partition SOURCES server/partition/*.cc PRECOMPILE server/call/call.h
             LINK loom_notification)
loom_library(loom_replica SOURCES server/replica/*.cc LINK loom_partition)
loom_library(loom_client SOURCES server/client/*.cc LINK loom_transaction loom_host loom_forwarding)
loom_library(loom_transaction SOURCES server/transaction/*.cc LINK loom_commands)
loom_library(loom_storage SOURCES storage/*/*.cc EXCLUDE "/failpoints_o(n|ff).cc$"
             PRECOMPILE storage/keyspace/keyspace.h
             LINK loom_raft_core loom_failpoints RocksDB::rocksdb-shared PkgConfig::XXHASH
                  ${LZF_LIBRARY} tl::expected)
loom_library(loom_cluster SOURCES server/cluster/*.cc LINK loom_commands loom_logging)
loom_library(loom_interop SOURCES server/interop/*.cc LINK loom_commands)
loom_library(loom_peer SOURCES server/peer/*.cc LINK loom_cluster loom_forwarding loom_io)
loom_library(loom_host SOURCES server/host/*.cc LINK loom_replica loom_participant)
loom_library(loom_participant SOURCES server/participant/*.cc LINK loom_partition)
loom_library(loom_forwarding SOURCES server/forwarding/*.cc LINK loom_partition)
loom_library(loom_notification SOURCES server/notification/*.cc LINK loom_call loom_raft)
loom_library(loom_sampling SOURCES server/sampling/*.cc LINK loom_call)
loom_library(loom_scripting SOURCES server/scripting/*.cc LINK loom_call)
target_link_libraries(loom_scripting PRIVATE loom_lua)
loom_library(loom_io SOURCES server/io/*.cc
             LINK loom_logging PkgConfig::UV PkgConfig::CARES PkgConfig::OPENSSL Threads::Threads)
target_link_libraries(loom_io PRIVATE PkgConfig::URING)
loom_library(loom_call SOURCES server/call/*.cc LINK loom_acl loom_storage)
# Log entries name commands and checkpoints name types. FindCommand and FindFamilyType are therefore
# declared low down, and defined with the families.
target_link_libraries(loom_storage INTERFACE loom_families)
set_target_properties(loom_call PROPERTIES LINK_INTERFACE_MULTIPLICITY 4)
loom_library(loom_config SOURCES server/config/*.cc LINK loom_resp loom_discovery tl::expected)
loom_library(loom_raft_core SOURCES raft/core/*.cc)
loom_library(loom_discovery SOURCES discovery/*.cc LINK tl::expected)
loom_library(loom_acl SOURCES server/acl/*.cc LINK loom_config PkgConfig::OPENSSL)
loom_library(loom_raft SOURCES raft/*.cc LINK loom_raft_core PkgConfig::XXHASH)
loom_library(loom_logging SOURCES server/logging/*.cc LINK loom_config fmt::fmt spdlog::spdlog)
loom_library(loom_http SOURCES server/http/*.cc LINK tl::expected ${HTTP_PARSER_LIBRARY})
target_include_directories(loom_http SYSTEM PRIVATE ${HTTP_PARSER_INCLUDE})
loom_library(loom_console SOURCES server/console/*.cc LINK loom_http loom_resp)
loom_embed_console(loom_console)
loom_library(loom_resp SOURCES resp/*.cc)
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
loom_share_headers(HEADERS server/partition/partition.h server/call/call.h
                   TARGETS loom_commands loom_shard loom_node loom_psync loom_admin loom_partition loom_replica
                           loom_client loom_transaction loom_cluster loom_interop loom_peer loom_host
                           loom_participant loom_forwarding)
add_executable(loomcache)
target_link_libraries(loomcache PRIVATE loom_main)

if(BUILD_TESTING)
  enable_testing()
  pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
  add_subdirectory(tests)
endif()
add_subdirectory(tools)
