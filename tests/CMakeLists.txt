# The test programs, and what ctest runs.
find_package(doctest REQUIRED)
# The distribution's interpreter, which has the distribution's modules.
set(Python3_EXECUTABLE /usr/bin/python3 CACHE FILEPATH "The Python that runs tests")

loom_library(loom_test_main UNOPTIMISED SOURCES unit/main.cc LINK doctest::doctest)
target_compile_definitions(loom_test_main PUBLIC DOCTEST_CONFIG_SUPER_FAST_ASSERTS)

function(loom_test_program name)
  loom_program(${name} UNOPTIMISED ${ARGN})
  target_link_libraries(${name} PRIVATE loom_test_main)
endfunction()

# One program for each folder of tests/unit. Takes the arguments of loom_program.
function(loom_unit_test folder)
  loom_test_program(${folder}_test SOURCES unit/${folder}/*.cc ${ARGN})
  add_test(NAME unit.${folder} COMMAND ${folder}_test)
  set_tests_properties(unit.${folder} PROPERTIES LABELS unit TIMEOUT 120)
endfunction()

# Fakes that unit tests and the simulator share.
loom_library(loom_simulated SOURCES simulation/simulated_*.cc LINK loom_storage)
loom_library(loom_test_tls UNOPTIMISED SOURCES tls/*.cc LINK PkgConfig::OPENSSL)

# The linearizability checker, and as a program for histories in files.
loom_library(loom_linearizability SOURCES linearizability/*.cc EXCLUDE "/main.cc$" LINK PkgConfig::XXHASH)
loom_program(check-history SOURCES linearizability/main.cc LINK loom_linearizability)

# Whole clusters; tools/simulator runs them.
loom_library(loom_cluster_simulation SOURCES simulation/cluster/*.cc
             LINK loom_simulated loom_control loom_linearizability)

loom_unit_test(simulation LINK loom_cluster_simulation loom_simulator)
loom_unit_test(linearizability LINK loom_linearizability)
loom_unit_test(resp LINK loom_resp)
loom_unit_test(raft SOURCES simulation/raft_*.cc simulation/sim_log.cc LINK loom_raft)
target_compile_definitions(
  raft_test PRIVATE LOOM_RAFT_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/unit/raft/scenarios")
loom_unit_test(storage PRECOMPILE storage/keyspace.h LINK loom_simulated loom_storage Threads::Threads)
# posix_disk_test.cc stands between the disk and the C library.
target_link_options(storage_test PRIVATE -Wl,--wrap=pwrite,--wrap=pread,--wrap=fdatasync)
loom_unit_test(discovery LINK loom_discovery)
target_compile_definitions(
  discovery_test PRIVATE LOOM_ARRIVALS="${CMAKE_CURRENT_SOURCE_DIR}/unit/discovery/arrivals")
loom_unit_test(config LINK loom_config)
if(TARGET config_test)
  target_compile_definitions(config_test PRIVATE LOOM_README="${PROJECT_SOURCE_DIR}/README.md")
endif()
loom_unit_test(acl LINK loom_acl)
loom_unit_test(partition SOURCES simulation/partition_*.cc PRECOMPILE server/partition/partition.h
               LINK loom_simulated loom_partition)
loom_unit_test(control LINK loom_control)
loom_unit_test(http LINK loom_http loom_discovery)
loom_unit_test(net LINK loom_net loom_test_tls)

# Larger than a unit test can be; LOOM_NODES=100 LOOM_PARTITIONS=1024 LOOM_ADDED=10 takes minutes.
loom_test_program(large_cluster SOURCES unit/control/world.cc large_cluster.cc LINK loom_net)
add_test(NAME simulation.large_cluster COMMAND large_cluster)
set_tests_properties(simulation.large_cluster PROPERTIES LABELS simulation TIMEOUT 300)
loom_unit_test(crash LINK loom_crash_checker loom_crash_network)
loom_unit_test(load LINK loom_load)
loom_unit_test(inspector LINK loom_inspector)

# The deliberate faults of tools/mutate still fit the sources. Whether each is found takes long: by hand.
add_test(NAME mutations.apply COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/mutate --check)
set_tests_properties(mutations.apply PROPERTIES LABELS unit TIMEOUT 60)

# Real processes: the loomcache of this build, or what LOOMCACHE_BINARY names.
if(LOOM_SANITIZE)  # Their processes take no preloaded clock.
  set(needs_clock EXCLUDE "/cluster_suspend_test.cc$")
endif()
loom_test_program(integration_test SOURCES integration/*.cc ${needs_clock}
                  PRECOMPILE tests/integration/server_process.h
                  LINK loom_discovery loom_storage loom_test_tls PkgConfig::HIREDIS)
# The same objects as the server. The linker prefers these failpoints to those in a library.
loom_program(loomcache_failpoints SOURCES ../storage/failpoints_on.cc LINK loom_main)
target_compile_definitions(integration_test PRIVATE LOOMCACHE_BINARY="$<TARGET_FILE:loomcache>"
                           LOOM_FAILPOINTS_BINARY="$<TARGET_FILE:loomcache_failpoints>"
                           LOOM_CLOCK_SHIM="$<TARGET_FILE:crash_clock>")
add_dependencies(integration_test loomcache loomcache_failpoints crash_clock)
foreach(area
        acl blocking cluster disk forward handover health http instances listening malformed
        membership migrate observing password process repair saving scripts service sessions settings slots
        standalone tls transactions verify)
  add_test(NAME integration.${area} COMMAND integration_test "--test-case=${area}:*")
  set_tests_properties(integration.${area} PROPERTIES LABELS integration TIMEOUT 300)
endforeach()

if(NOT LOOM_FAILPOINTS)
  add_test(NAME integration.failpoints_refused COMMAND loomcache --port 0)
  set_tests_properties(integration.failpoints_refused PROPERTIES LABELS integration TIMEOUT 60
                       ENVIRONMENT LOOMCACHE_FAILPOINTS=wal.rotate=crash
                       PASS_REGULAR_EXPRESSION "built without failpoints")
endif()

# Client libraries as people use them; the build folder's name is the preset's.
cmake_path(GET PROJECT_BINARY_DIR FILENAME preset_name)
add_test(NAME integration.redis_py COMMAND ${PROJECT_SOURCE_DIR}/tools/clients --preset ${preset_name})
set_tests_properties(integration.redis_py PROPERTIES LABELS integration TIMEOUT 300)
add_test(NAME integration.metrics
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/integration/metrics_check.py --binary
                 $<TARGET_FILE:loomcache>)
set_tests_properties(integration.metrics PROPERTIES LABELS integration TIMEOUT 120)
add_test(NAME integration.info
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/integration/info_check.py --binary
                 $<TARGET_FILE:loomcache>)
set_tests_properties(integration.info PROPERTIES LABELS integration TIMEOUT 120)
# A few rounds of faults on real processes, with a fresh seed each time; tools/crash-test has the rest.
add_test(NAME integration.crash
         COMMAND ${PROJECT_SOURCE_DIR}/tools/crash-test --preset ${preset_name} --built
                 --must-have-namespaces --rounds 7 --in-order --faults
                 kill-majority,halves,pause-leader,deaf-leader,shuffling-links,kill-all,rolling-restart)
set_tests_properties(integration.crash PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
# Nodes as pods, with addresses that change and a DNS server; how long all takes is tools/pods' to say.
add_test(NAME integration.pods
         COMMAND ${PROJECT_SOURCE_DIR}/tools/pods check --preset ${preset_name} --relaxed)
set_tests_properties(integration.pods PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
# Misbehaving clients, beside others that check each answer. The seed is fixed here: tools/random-clients alone
# draws new ones.
foreach(server single threads cluster)
  add_test(NAME integration.random_clients_${server}
           COMMAND ${PROJECT_SOURCE_DIR}/tools/random-clients --preset ${preset_name} --server ${server} --seed 1)
  set_tests_properties(integration.random_clients_${server} PROPERTIES LABELS integration TIMEOUT 300)
endforeach()
# A benchmark, not a test: built with the rest, run by hand.
loom_program(bench_keyspace SOURCES bench_keyspace.cc LINK loom_storage)
if(TARGET PkgConfig::JEMALLOC)
  target_link_libraries(bench_keyspace PRIVATE PkgConfig::JEMALLOC)
endif()

# The same calls to redis-server and to us; skipped where there is no redis-server. The seed is fixed, so that rare
# differences that nobody knows yet do not come and go here: tools/diff-test draws new ones.
add_test(NAME differential
         COMMAND ${PROJECT_SOURCE_DIR}/tools/diff-test --binary $<TARGET_FILE:loomcache> --seconds 20 --seed 2)
set_tests_properties(differential PROPERTIES LABELS differential TIMEOUT 120 SKIP_RETURN_CODE 77)
add_test(NAME differential.coverage
         COMMAND ${PROJECT_SOURCE_DIR}/tools/diff-test --binary $<TARGET_FILE:loomcache> --coverage --check)
set_tests_properties(differential.coverage PROPERTIES LABELS differential TIMEOUT 60 SKIP_RETURN_CODE 77)

# What several clients say, each word for word: transactions, tracking, pauses.
add_test(NAME differential.dialogues
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/differential/dialogues.py --binary
                 $<TARGET_FILE:loomcache>)
set_tests_properties(differential.dialogues PROPERTIES LABELS differential TIMEOUT 120 SKIP_RETURN_CODE 77)

# Some seconds for each fuzz target, with the same inputs each time: tools/fuzz alone draws new ones.
add_test(NAME fuzz COMMAND ${PROJECT_SOURCE_DIR}/tools/fuzz --runs 5000 --seed 1)
set_tests_properties(fuzz PROPERTIES LABELS fuzz TIMEOUT 900 SKIP_RETURN_CODE 77)

# The same calls to a cluster: its replicas hold the same, whatever was killed meanwhile.
add_test(NAME differential.replicas
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/differential/replicas.py --binary
                 $<TARGET_FILE:loomcache> --seconds 15)
set_tests_properties(differential.replicas PROPERTIES LABELS differential TIMEOUT 180)

# A Redis that is written to moves over, and back again.
add_test(NAME differential.copying
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/differential/copying.py --binary
                 $<TARGET_FILE:loomcache>)
set_tests_properties(differential.copying PROPERTIES LABELS differential TIMEOUT 180 SKIP_RETURN_CODE 77)
add_test(NAME differential.copying_blocked
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/differential/copying_blocked.py --binary
                 $<TARGET_FILE:loomcache>)
set_tests_properties(differential.copying_blocked PROPERTIES LABELS differential TIMEOUT 120 SKIP_RETURN_CODE 77)

# Fresh seeds on every run; LOOM_SEED replays the one that a failure names.
add_test(NAME simulation.fresh_seeds COMMAND simulator --seconds 20 --jobs 2)
set_tests_properties(simulation.fresh_seeds PROPERTIES LABELS simulation TIMEOUT 120)

# Manifests and compose file, with the distribution's interpreter, which has the distribution's modules.
foreach(area compose manifests)
  add_test(NAME k8s.${area}
           COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/k8s/test_${area}.py)
  set_tests_properties(k8s.${area} PROPERTIES LABELS k8s TIMEOUT 60)
endforeach()
# What the manifests and their README promise, on real processes.
foreach(area backup scale server)
  add_test(NAME k8s.${area}
           COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/k8s/test_${area}.py
                   $<TARGET_FILE:loomcache>)
  set_tests_properties(k8s.${area} PROPERTIES LABELS k8s TIMEOUT 300)
endforeach()
