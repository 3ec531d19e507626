# The fuzz targets, a project of its own: it needs clang, and compiles only what the targets link.
# tests/drivers/fuzz builds and runs it.
cmake_minimum_required(VERSION 3.25)
project(loomcache_fuzz LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
set(CMAKE_CXX_FLAGS "-O1 -gline-tables-only -fno-omit-frame-pointer -fno-sanitize-recover=all")
cmake_path(SET root NORMALIZE ${CMAKE_CURRENT_SOURCE_DIR}/../..)

include_directories(${root})
add_compile_options(-fsanitize=fuzzer-no-link,address,undefined)
add_link_options(-fsanitize=address,undefined)

# Sources are named from the repository's root, and may be patterns.
function(fuzz_library name)
  list(TRANSFORM ARGN PREPEND ${root}/ OUTPUT_VARIABLE patterns)
  file(GLOB sources CONFIGURE_DEPENDS ${patterns})
  add_library(${name} STATIC ${sources})
  set_target_properties(${name} PROPERTIES UNITY_BUILD ON)
endfunction()

function(fuzz_target name)
  add_executable(${name} ${name}_fuzz.cc)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${name} PRIVATE ${ARGN} xxhash lzf)
endfunction()

fuzz_library(resp resp/parser.cc resp/split_args.cc)
fuzz_library(values storage/keyspace/item.cc storage/keyspace/note.cc storage/types/number.cc storage/keyspace/value_codec.cc storage/types/*.cc
             tests/fuzz/no_families.cc)
fuzz_library(rdb storage/rdb/*.cc)
fuzz_library(wal storage/wal/shared_log*.cc storage/wal/partition_log.cc storage/wal/tail_mark.cc storage/disk/tolerant_file.cc
             storage/disk/failpoints_off.cc server/partition/execution/effect_batch.cc tests/simulation/simulated_disk*.cc)
fuzz_library(peer raft/codec.cc raft/frame.cc raft/core/configuration.cc discovery/static_seeds.cc
             discovery/partition_map.cc discovery/slot_set.cc server/cluster/membership/registry_slots.cc
             server/api/topology.cc server/cluster/membership/announcement.cc server/cluster/membership/registry.cc
             server/cluster/peer/heartbeat_rows.cc server/cluster/peer/send_queue.cc server/partition/replica/snapshot_rows.cc
             server/call/features.cc server/cluster/healing/healing_state.cc)

fuzz_target(resp_parser resp)
fuzz_target(restore rdb values)
fuzz_target(wal_record wal resp)
fuzz_target(peer_frame peer values)

# Sessions need most of the server. To keep the build short, none of it is optimised, and only the
# sessions' own code is instrumented.
find_package(PkgConfig REQUIRED)
pkg_check_modules(SERVER REQUIRED IMPORTED_TARGET libcrypto re2)
find_package(simdjson REQUIRED)
include(${root}/tools/cmake/lua.cmake)
fuzz_library(sessions server/client/*.cc server/commands/session/*.cc)
fuzz_library(harness tests/simulation/session/*.cc)
target_compile_options(sessions PRIVATE -O0)
target_compile_options(harness PRIVATE -O0 -fno-sanitize=fuzzer-no-link,undefined)
set(plain_libraries)
foreach(folder server/api server/commands server/scripting server/call server/platform/config server/platform/acl
               server/partition/execution server/partition/notification server/partition/replica server/partition/host
               server/transaction/participant server/transaction/coordinator server/transaction/pipelines
               server/transaction/workspace server/cluster/forwarding server/observe/sampling server/http/protocol
               storage raft resp discovery)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${root} ${root}/${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "/(session|rdb)/|/(unwritable_store|failpoints_on|checkpoint_store(_database|_writer)?|chunked_rows|sst_files).cc$")
  string(MAKE_C_IDENTIFIER plain_${folder} name)
  fuzz_library(${name} ${sources})
  target_compile_options(${name} PRIVATE -O0 -g0 -fno-sanitize=all)
  target_link_libraries(${name} PRIVATE PkgConfig::SERVER loom_lua)
  list(APPEND plain_libraries ${name})
endforeach()
# Values may be of a family, and the families' list names all commands.
fuzz_library(families server/families/*.cc server/families/*/*.cc server/families/*/*/*.cc)
target_compile_options(families PRIVATE -O0)
target_link_libraries(families PRIVATE simdjson::simdjson PkgConfig::SERVER utf8proc stemmer)
list(JOIN plain_libraries , plain_libraries)
fuzz_library(interop server/transfer/redis/*.cc)
set(server "$<LINK_GROUP:RESCAN,harness,interop,families,sessions,rdb,${plain_libraries}>" http_parser)
foreach(name client_session family_value json_path search_query rdb_file aof_file master_stream)
  fuzz_target(${name} ${server})
endforeach()

add_executable(make_corpus EXCLUDE_FROM_ALL make_corpus.cc)
target_link_libraries(make_corpus PRIVATE peer wal rdb values resp xxhash lzf)
target_link_options(make_corpus PRIVATE -fsanitize=fuzzer-no-link)
