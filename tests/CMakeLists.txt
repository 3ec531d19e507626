# The test programs.
find_package(doctest REQUIRED)

loom_library(loom_test_main UNOPTIMISED SOURCES unit/main.cc LINK doctest::doctest)
target_compile_definitions(loom_test_main PUBLIC DOCTEST_CONFIG_SUPER_FAST_ASSERTS)

loom_library(loom_test_client SOURCES harness/client/*.cc LINK loom_discovery PkgConfig::HIREDIS)

function(loom_test_program name)
  loom_program(${name} UNOPTIMISED ${ARGN})
  target_link_libraries(${name} PRIVATE loom_test_main)
endfunction()

# What tools/test builds with --fast, and without options. tests/schedule.cmake names the quick tests.
add_custom_target(unit_tests)
add_custom_target(quick_tests)
add_dependencies(unit_tests fuzz_replay)
add_dependencies(quick_tests unit_tests loomcache scenarios simulator crash_client crash_network crash_clock)

# One program for each folder of tests/unit. Takes the arguments of loom_program.
function(loom_unit_test folder)
  loom_test_program(${folder}_test SOURCES unit/${folder}/*.cc ${ARGN})
  add_dependencies(unit_tests ${folder}_test)
  add_test(NAME unit.${folder} COMMAND ${folder}_test)
  set_tests_properties(unit.${folder} PROPERTIES LABELS unit TIMEOUT 900 SKIP_RETURN_CODE 77)
endfunction()

# Fakes that unit tests and the simulator share.
loom_library(loom_simulated SOURCES simulation/simulated_*.cc LINK loom_storage)
loom_library(loom_test_tls UNOPTIMISED SOURCES harness/tls/*.cc LINK PkgConfig::OPENSSL)

# The linearizability checker, and as a program for histories in files.
loom_library(loom_linearizability SOURCES simulation/linearizability/*.cc EXCLUDE "/main.cc$" LINK PkgConfig::XXHASH)
loom_program(check-history SOURCES simulation/linearizability/main.cc LINK loom_linearizability)

# Whole nodes on simulated machines; tests/run simulate runs them.
include(simulation/simulation.cmake)

loom_unit_test(simulation LINK loom_cluster_simulation loom_simulator)
loom_test_program(scenarios SOURCES simulation/scenarios/*.cc LINK loom_cluster_simulation)
loom_unit_test(linearizability LINK loom_linearizability)
loom_unit_test(base)
loom_unit_test(resp LINK loom_resp)
loom_unit_test(raft SOURCES simulation/raft_*.cc simulation/sim_log.cc LINK loom_raft)
target_compile_definitions(
  raft_test PRIVATE LOOM_RAFT_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/unit/raft/scenarios")
loom_unit_test(storage PRECOMPILE storage/keyspace/keyspace.h LINK loom_simulated loom_storage Threads::Threads)
# posix_disk_test.cc stands between the disk and the C library.
target_link_options(storage_test PRIVATE -Wl,--wrap=pwrite,--wrap=pread,--wrap=fdatasync)
loom_unit_test(discovery LINK loom_discovery)
target_compile_definitions(
  discovery_test PRIVATE LOOM_ARRIVALS="${CMAKE_CURRENT_SOURCE_DIR}/unit/discovery/arrivals")
loom_unit_test(config LINK loom_config)
loom_unit_test(acl LINK loom_acl)
loom_unit_test(sampling LINK loom_sampling)
loom_unit_test(partition SOURCES simulation/partition_*.cc unit/commands/commands_harness.cc
               PRECOMPILE server/partition/execution/partition.h LINK loom_simulated loom_host loom_forwarding)
loom_unit_test(commands PRECOMPILE server/call/call.h LINK loom_host loom_commands)
loom_unit_test(families LINK loom_host)
foreach(program commands_test families_test)
  target_compile_definitions(${program} PRIVATE LOOM_SAMPLES="${CMAKE_CURRENT_SOURCE_DIR}/compatibility/families/samples")
endforeach()
loom_unit_test(transaction LINK loom_simulated loom_transaction loom_host loom_forwarding loom_redis)
loom_unit_test(cluster LINK loom_cluster)
loom_unit_test(interop LINK loom_changes)
target_compile_definitions(interop_test PRIVATE LOOM_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus")
loom_unit_test(http LINK loom_http loom_discovery)
loom_unit_test(io LINK loom_io loom_test_tls)
loom_unit_test(peer LINK loom_peer)
loom_unit_test(client LINK loom_client)
loom_unit_test(shard LINK loom_transfer)
loom_unit_test(node LINK loom_simulated loom_node)

# Larger than a unit test can be. tests/bench/results.md has the command for 200 nodes.
loom_library(loom_large_world SOURCES simulation/scale/*.cc EXCLUDE "/main.cc$" LINK loom_peer)
# It measures time, and the linker would give the server's code any unoptimised copies of templates.
loom_program(large_cluster SOURCES simulation/scale/main.cc LINK loom_large_world loom_test_main)

loom_unit_test(crash LINK loom_crash_checker loom_crash_network)
loom_unit_test(load LINK loom_load)
loom_unit_test(inspector LINK loom_inspector)
loom_unit_test(changes LINK loom_backup)

# Real processes: the loomcache of this build, or what LOOMCACHE_BINARY names.
if(LOOM_SANITIZE)  # Their processes take no preloaded clock.
  set(needs_clock EXCLUDE "/cluster_suspend_test.cc$")
endif()
loom_test_program(integration_test SOURCES system/integration/*.cc ${needs_clock}
                  PRECOMPILE tests/system/integration/server_process.h
                  LINK loom_discovery loom_storage loom_test_tls loom_test_client)
# The same objects as the server. The linker prefers these failpoints to those in a library.
loom_program(loomcache_failpoints SOURCES ../storage/disk/failpoints_on.cc LINK loom_main)
target_compile_definitions(integration_test PRIVATE LOOMCACHE_BINARY="$<TARGET_FILE:loomcache>"
                           LOOM_FAILPOINTS_BINARY="$<TARGET_FILE:loomcache_failpoints>"
                           LOOM_CLOCK_SHIM="$<TARGET_FILE:crash_clock>")
add_dependencies(integration_test loomcache loomcache_failpoints crash_clock)

# A benchmark, not a test: built with the rest, run by hand.
loom_program(bench_keyspace SOURCES bench/bench_keyspace.cc LINK loom_storage)
if(TARGET PkgConfig::JEMALLOC)
  target_link_libraries(bench_keyspace PRIVATE PkgConfig::JEMALLOC)
endif()

# The programs behind the commands of tests/run. Code that has unit tests is a library.

loom_library(loom_crash_checker SOURCES harness/crash/checker.cc)
loom_program(crash_client SOURCES harness/crash/*.cc EXCLUDE "/(checker|clock_shim).cc$"
             LINK loom_crash_checker loom_linearizability loom_discovery loom_test_client Threads::Threads
                  CLI11::CLI11 nlohmann_json::nlohmann_json)

loom_library(loom_crash_network SOURCES harness/crash/network/*.cc EXCLUDE "/main.cc$")
loom_program(crash_network SOURCES harness/crash/network/main.cc LINK loom_crash_network)
# Preloaded into nodes, so it is built without sanitizers.
add_library(crash_clock SHARED harness/crash/clock_shim.cc)
target_link_libraries(crash_clock PRIVATE ${CMAKE_DL_LIBS})

loom_library(loom_load SOURCES bench/load/*.cc EXCLUDE "/main.cc$" LINK loom_discovery loom_test_client
             PkgConfig::OPENSSL)
loom_program(bench_client SOURCES bench/load/main.cc LINK loom_load CLI11::CLI11 nlohmann_json::nlohmann_json)
loom_program(bench_brake SOURCES bench/brake/main.cc LINK CLI11::CLI11)
loom_program(floor_server SOURCES bench/floor/main.cc LINK PkgConfig::UV)

# The whole-cluster simulator; the cluster itself is in tests/simulation/cluster.
loom_library(loom_simulator SOURCES simulation/simulator/options.cc LINK loom_cluster_simulation CLI11::CLI11)
loom_program(simulator SOURCES simulation/simulator/main.cc LINK loom_simulator)

include(suites.cmake)
include(schedule.cmake)
