# How our targets are compiled. docs/development/building.md gives the reasons and the times.

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and a scanned source cannot share a translation unit.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)  # A static library need not wait for those that it links.

# A wrong answer is worse than a restart: assertions stay on in every build (NDEBUG is never defined).
set(CMAKE_CXX_FLAGS_RELEASE "-O2")
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g")
set(CMAKE_CXX_FLAGS_MINSIZEREL "-Os")

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wconversion
                    $<$<CXX_COMPILER_ID:Clang>:-Wno-sign-conversion>)  # As in g++.
# Replicas repeat each other's arithmetic. On arm64, the defaults for these differ from x86-64's.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()
add_link_options(LINKER:--build-id)  # For INFO. Not every compiler asks for one.
# A release is the same wherever its checkout is.
add_compile_options($<$<CONFIG:Release>:-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.>)

add_library(loom_options INTERFACE)
target_include_directories(loom_options INTERFACE ${PROJECT_SOURCE_DIR})
if(LOOM_SANITIZE)
  target_compile_options(loom_options INTERFACE -fsanitize=${LOOM_SANITIZE} -fno-omit-frame-pointer
                         -fno-sanitize-recover=all)
  target_link_options(loom_options INTERFACE -fsanitize=${LOOM_SANITIZE})
endif()

# loom_library(name ...) and loom_program(name ...) take:
#   SOURCES pattern...  relative to the calling folder
#   FOLDERS folder...   all sources in them and in their subfolders
#   EXCLUDE regex       sources to leave out
#   CUT_BEFORE name...  subfolders that begin another translation unit of a release
#   REPLACEABLE name... sources in a unit of their own, which a program does not link if it defines their functions
#   LINK library...
#   PRECOMPILE header   a header that most sources include, relative to the repository
#   UNOPTIMISED         for code that takes longer to optimise than to run
function(loom_library name)
  add_library(${name} STATIC)
  loom_configure_target(${name} ${ARGN})
endfunction()

function(loom_program name)
  add_executable(${name})
  loom_configure_target(${name} ${ARGN})
endfunction()

function(loom_configure_target name)
  cmake_parse_arguments(ARG "UNOPTIMISED" "EXCLUDE;PRECOMPILE" "SOURCES;FOLDERS;CUT_BEFORE;REPLACEABLE;LINK" ${ARGN})
  set(sources "")
  if(ARG_SOURCES)
    file(GLOB sources CONFIGURE_DEPENDS ${ARG_SOURCES})
  endif()
  foreach(folder IN LISTS ARG_FOLDERS)
    file(GLOB_RECURSE found CONFIGURE_DEPENDS ${folder}/*.cc)
    list(APPEND sources ${found})
  endforeach()
  if(ARG_EXCLUDE)
    list(FILTER sources EXCLUDE REGEX ${ARG_EXCLUDE})
  endif()
  target_sources(${name} PRIVATE ${sources})
  target_link_libraries(${name} PUBLIC loom_options ${ARG_LINK})
  if(ARG_UNOPTIMISED)
    target_compile_options(${name} PRIVATE -O0)
  endif()
  if(LOOM_UNITY)
    loom_group_sources(${name} "${ARG_CUT_BEFORE}" ${sources})
    list(JOIN ARG_REPLACEABLE "|" names)
    list(FILTER sources INCLUDE REGEX "/(${names})\\.cc$")
    set_property(SOURCE ${sources} PROPERTY UNITY_GROUP replaceable)
  endif()
  if(ARG_PRECOMPILE AND CMAKE_BUILD_TYPE STREQUAL Debug)
    target_precompile_headers(${name} PRIVATE ${PROJECT_SOURCE_DIR}/${ARG_PRECOMPILE})
  endif()
endfunction()

# In a release, precompiles the usual standard headers once for these targets, whose compiler options must be the
# same. None of our own headers is among them, since each change of it would rebuild all the targets.
function(loom_share_headers)
  if(NOT CMAKE_BUILD_TYPE STREQUAL Release OR CMAKE_DISABLE_PRECOMPILE_HEADERS)
    return()
  endif()
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/headers.cc CONTENT "")
  add_library(loom_headers OBJECT ${PROJECT_BINARY_DIR}/headers.cc)
  target_link_libraries(loom_headers PRIVATE loom_options)
  target_compile_options(loom_headers PRIVATE -pthread)  # Some targets get it from a library.
  target_precompile_headers(loom_headers PRIVATE <algorithm> <atomic> <charconv> <chrono> <deque> <functional> <map>
                            <memory> <optional> <set> <span> <string> <unordered_map> <unordered_set> <variant> <vector>
                            <expected>)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE -pthread)
    target_precompile_headers(${target} REUSE_FROM loom_headers)
  endforeach()
endfunction()

# Most compile time goes into headers and their templates, so sources share translation units. A
# release has one unit for each target, or a few for the largest. A debug build cuts
# these into batches, which are quick to recompile after an edit.
function(loom_group_sources target cuts)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  set(batch_size 8)
  set(index 0)
  set(piece first)
  foreach(source IN LISTS ARGN)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE path)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(GET folder FILENAME folder)
    if(folder IN_LIST cuts)
      set(piece ${folder})
    endif()
    set(group ${piece})
    if(CMAKE_BUILD_TYPE STREQUAL Debug AND path MATCHES "^(server|tests/unit)/families/([a-z]+)")
      set(group ${CMAKE_MATCH_2})
    elseif(CMAKE_BUILD_TYPE STREQUAL Debug)
      math(EXPR batch "${index} / ${batch_size}")
      math(EXPR index "${index} + 1")
      string(APPEND group _${batch})
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()
