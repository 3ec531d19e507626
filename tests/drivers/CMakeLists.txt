# The programs behind the scripts of this folder. Code that has unit tests is a library.

loom_library(loom_crash_checker SOURCES ../harness/crash/checker.cc)
loom_program(crash_client SOURCES ../harness/crash/*.cc EXCLUDE "/(checker|clock_shim).cc$"
             LINK loom_crash_checker loom_linearizability loom_discovery loom_test_client Threads::Threads)

loom_library(loom_crash_network SOURCES ../harness/crash/network/*.cc EXCLUDE "/main.cc$")
loom_program(crash_network SOURCES ../harness/crash/network/main.cc LINK loom_crash_network)
# Preloaded into nodes, so it is built without sanitizers.
add_library(crash_clock SHARED ../harness/crash/clock_shim.cc)
target_link_libraries(crash_clock PRIVATE ${CMAKE_DL_LIBS})

loom_library(loom_load SOURCES ../bench/load/*.cc EXCLUDE "/main.cc$" LINK loom_discovery loom_test_client)
loom_program(bench_client SOURCES ../bench/load/main.cc LINK loom_load)
loom_program(floor_server SOURCES ../bench/floor/main.cc LINK PkgConfig::UV)

# The whole-cluster simulator; the cluster itself is in tests/simulation/cluster.
loom_library(loom_simulator SOURCES ../simulation/simulator/options.cc LINK loom_cluster_simulation)
loom_program(simulator SOURCES ../simulation/simulator/main.cc LINK loom_simulator)
