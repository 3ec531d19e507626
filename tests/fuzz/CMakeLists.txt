# The fuzz targets, a project of its own: it needs clang, and compiles only what the targets link.
# tests/run fuzz builds and runs it.
cmake_minimum_required(VERSION 4.4)
project(loomcache_fuzz LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
cmake_path(SET root NORMALIZE ${CMAKE_CURRENT_SOURCE_DIR}/../..)

set(BUILD_TESTING OFF)
set(LOOM_SANITIZE address,undefined)
set(CMAKE_BUILD_TYPE Fuzz)  # It has no flags of its own.
add_compile_options(-gline-tables-only -fsanitize=fuzzer-no-link)
add_subdirectory(${root} loomcache EXCLUDE_FROM_ALL)
# The other libraries would take longer to optimise than the targets spend in them.
foreach(library loom_resp loom_http loom_raft loom_storage loom_discovery)
  target_compile_options(${library} PRIVATE -O1)
endforeach()

loom_library(loom_fuzzed SOURCES ../simulation/simulated_*.cc LINK loom_client loom_redis loom_peer)

file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_fuzz.cc)
foreach(source IN LISTS sources)
  string(REPLACE _fuzz.cc "" name ${source})
  add_executable(${name} ${source})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${name} PRIVATE $<IF:$<STREQUAL:${name},resp_parser>,loom_resp,loom_fuzzed>)
endforeach()

add_executable(make_corpus EXCLUDE_FROM_ALL make_corpus.cc)
target_link_libraries(make_corpus PRIVATE loom_fuzzed)
target_link_options(make_corpus PRIVATE -fsanitize=fuzzer-no-link)
