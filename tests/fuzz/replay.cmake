# The fuzz targets as one test program of the ordinary build. Each target's entry point gets a name of its own.
file(GLOB fuzz_sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_LIST_DIR} ${CMAKE_CURRENT_LIST_DIR}/*_fuzz.cc)
set(fuzz_cases "")
foreach(source IN LISTS fuzz_sources)
  string(REPLACE _fuzz.cc "" name ${source})
  string(REPLACE _ "" entry Fuzz${name})
  string(APPEND fuzz_cases "#define LLVMFuzzerTestOneInput ${entry}
#include \"tests/fuzz/${source}\"
#undef LLVMFuzzerTestOneInput
TEST_CASE(\"fuzz: ${name} passes its corpus\") { ReplayCorpus(\"${name}\", ${entry}); }
")
endforeach()
file(CONFIGURE OUTPUT generated/fuzz_targets.inc CONTENT "${fuzz_cases}")

loom_test_program(fuzz_replay SOURCES fuzz/replay.cc LINK loom_client loom_simulated loom_redis loom_peer)
target_include_directories(fuzz_replay PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
target_compile_definitions(fuzz_replay PRIVATE LOOM_CORPUS="${CMAKE_CURRENT_LIST_DIR}/corpus")
loom_test(unit.fuzz_corpus 900 $<TARGET_FILE:fuzz_replay>)
