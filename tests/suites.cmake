# What ctest runs besides the unit tests.

set(server $<TARGET_FILE:loomcache>)
cmake_path(GET PROJECT_BINARY_DIR FILENAME preset)

# Runs a command in the repository's root. The first part of the name is the label. It counts as skipped if it exits
# with 77, or if Python's unittest ends without a failure but has skipped a case.
function(loom_test name timeout)
  string(REGEX MATCH "^[a-z0-9]+" label ${name})
  if(label MATCHES "^(nightly|release)$")
    set(only CONFIGURATIONS Long)
  endif()
  add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} ${only})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT ${timeout} SKIP_RETURN_CODE 77
                                          SKIP_REGULAR_EXPRESSION "\nOK \\(skipped=[0-9]+\\)\n")
endfunction()

# The deliberate faults still fit the sources, and the simulator finds each of them.
loom_test(unit.mutations 60 tests/run mutate --check)
loom_test(release.mutations 28800 tests/run mutate --seconds 600)
# MOVE of a large key that the copier follows in both databases.
loom_test(unit.slot_copier_move 60 env LOOM_SEED=929683579 $<TARGET_FILE:partition_test> "--test-case=slot copier:*")
# On a real file system: unit.storage may keep its files in memory.
loom_test(unit.posix_disk 300 storage_test --source-file=*/posix_disk_test.cc)
loom_test(docs.checker 60 tests/run tests/deployment/docs/test_checker.py)
loom_test(docs.settings 60 settings_page --check docs/reference/configuration.md)
loom_test(docs.measure 60 tests/run tests/deployment/docs/test_measure.py)
loom_test(docs.examples 600 tests/run tests/deployment/docs/test_examples.py ${server} $<TARGET_FILE:loomcache_admin>)
loom_test(docs.production 600 tests/run tests/deployment/docs/test_production.py ${server} $<TARGET_FILE:loomcache_admin>)
if(PROJECT_BINARY_DIR STREQUAL ${PROJECT_SOURCE_DIR}/build/release)  # Which tools/run and tools/package use.
  loom_test(docs.readme 300 tests/run tests/deployment/docs/test_readme.py)
  loom_test(package 300 tests/run tests/deployment/package/test_install.py ${PROJECT_BINARY_DIR})
  set_tests_properties(docs.readme package PROPERTIES RESOURCE_LOCK build_folder)  # Both call tools/build.
endif()

foreach(area
        acl blocking btrfs cluster disk forward handover health http instances listening malformed
        membership migrate observing password process repair saving scripts service sessions settings slots
        standalone tls transactions verify)
  loom_test(integration.${area} 300 integration_test "--test-case=${area}:*")
endforeach()
if(NOT LOOM_FAILPOINTS)
  loom_test(integration.failpoints_refused 60 env LOOMCACHE_FAILPOINTS=wal.rotate=crash ${server} --check-config)
  set_tests_properties(integration.failpoints_refused PROPERTIES PASS_REGULAR_EXPRESSION "built without failpoints")
endif()
# All connections are lent to I/O threads.
set(lending env LOOMCACHE_IO_THREADS=3 LOOMCACHE_IO_THREADS_ALWAYS_ACTIVE=yes)
loom_test(integration.lent 600 ${lending} $<TARGET_FILE:integration_test>
          "--test-case=tls:*,blocking:*,scripts:*,malformed:*")
loom_test(integration.lent_closing 300 ${lending} tests/run tests/system/integration/test_closing.py ${server})
loom_test(integration.client_filters 120 tests/run tests/system/integration/test_client_filters.py ${server})
loom_test(integration.http_clients 300 tests/run tests/system/integration/test_http_clients.py ${server})
loom_test(integration.http_threads 300 tests/run tests/system/integration/test_http_threads.py ${server})
loom_test(integration.closing 300 tests/run tests/system/integration/test_closing.py ${server})
loom_test(integration.log 60 tests/run tests/system/integration/test_log.py ${server})
loom_test(integration.ports 60 tests/run tests/system/integration/test_ports.py)
loom_test(integration.check_config 120 tests/run tests/system/integration/check_config.py ${server})
loom_test(integration.redis_py 300 tests/run tests/compatibility/libraries/test_clients.py --preset ${preset})
loom_test(integration.helpers 600 tests/run tests/system/helpers/test_helpers.py ${server})
loom_test(integration.http_leases 600 tests/run tests/system/helpers/test_http.py ${server})
loom_test(integration.metrics 120 tests/run tests/system/integration/metrics_check.py --binary ${server})
loom_test(integration.info 120 tests/run tests/system/integration/info_check.py --binary ${server})
loom_test(integration.pods 300 tests/run pods check --preset ${preset} --relaxed)
loom_test(integration.without_log 600 tests/run tests/system/integration/test_without_log.py ${server})
loom_test(integration.key_reports 600 tests/run tests/system/integration/test_key_reports.py ${server})
loom_test(integration.io_uring 300 tests/run tests/system/integration/test_io_uring.py ${server})
if(NOT LOOM_SANITIZE)  # A sanitizer's own memory would count.
  set(memory_check tests/run tests/system/integration/memory_check.py ${server})
  loom_test(integration.memory 600 ${memory_check} --maxmemory-mb 16 --write-mb 200 --value-bytes 16000
            --partitions 16 --peer killed)
  loom_test(integration.process_memory 900 tests/run tests/system/integration/test_process_memory.py ${server})
  loom_test(release.memory 7200 ${memory_check})
endif()

foreach(area answers busy databases eviction failover families growing leases one_server order partitions peer_access
        overload replica_reads resizing search search_commands search_examples search_options sentinel settings spanning
        spanning_scripts statistics streams survivors together users views aggregations session_steps slot_maps)
  loom_test(replicated.${area} 300 tests/run tests/system/replicated/test_${area}.py ${server})
endforeach()
# The cases that need no particular shape, in one that no other test has.
set(other_shape true)
foreach(cases "answers.py $0 Search Json" "families.py $0 AcrossPartitions" "leases.py $0 Partitions"
              "search_commands.py $0 OneServer" "spanning_scripts.py $0" "streams.py $0 Reads")
  string(APPEND other_shape " && tests/run tests/system/replicated/test_${cases}")
endforeach()
loom_test(release.other_shape 1800 env LOOM_SHAPE=view=one-redis,nodes=4,partitions=16,threads=3
          sh -c "${other_shape}" ${server})
set(heal tests/run heal-test --preset ${preset})
set(patient --settings --election-timeout-ms 2000 --phi-acceptable-pause-ms 1500)
loom_test(healing.store 600 ${heal} store --heal-after 5 --apart 0 ${patient})
loom_test(healing.cache 600 ${heal} cache --faults pause --hold 0 --settings --election-timeout-ms 1000)
loom_test(healing.two_copies 600 ${heal} cache --copies 2 --faults kill --hold 0 --settings --election-timeout-ms 1000)
loom_test(replicated.threads 300 tests/run tests/system/replicated/test_threads.py ${server}
          $<TARGET_FILE:loomcache_failpoints>)
loom_test(replicated.master_port 300 tests/run tests/system/replicated/test_master_port.py ${server})
loom_test(replicated.moving 300 tests/run tests/system/replicated/test_moving.py ${server})
loom_test(replicated.planned 600 tests/run tests/system/replicated/test_planned.py ${server})
loom_test(release.planned 3600 tests/run tests/system/replicated/test_planned.py ${server} --full)
loom_test(release.busy 3600 tests/run tests/system/replicated/test_busy.py ${server} --full)
loom_test(replicated.redis_py 120 tests/run measure sentinel-clients --preset ${preset} --failovers 3 redis-py)

loom_test(differential.coverage 60 tests/run tests/compatibility/differential/coverage.py ${server} --check)
loom_test(differential.seeds 60 tests/run tests/compatibility/differential/test_seeds.py)
loom_test(differential.findings 60 tests/run tests/compatibility/differential/test_findings.py)
loom_test(differential.dialogues 180 tests/run tests/compatibility/differential/dialogues.py --binary ${server})
include(${CMAKE_CURRENT_LIST_DIR}/compatibility/differential/copying.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/compatibility/upgrades/suites.cmake)

loom_test(release.grow 3600 tests/run grow --preset ${preset})
loom_test(release.grow_caches 7200 tests/run grow --preset ${preset} --caches 50)
loom_test(replicated.persistence 600 tests/run tests/system/replicated/test_persistence.py ${server} Changes FullDisk)
loom_test(release.persistence 3600 tests/run tests/system/replicated/test_persistence.py ${server} EveryChange)

set(test_compression tests/run tests/system/integration/test_compression.py ${server} $<TARGET_FILE:loomcache_admin>)
set(compressed env LOOM_COMPRESSION=force)
loom_test(integration.compression 600 ${test_compression} Single)
loom_test(integration.compression_auto 600 ${test_compression} Auto)
loom_test(integration.compression_cluster 1800 ${test_compression} Cluster)
loom_test(release.compression_rounds 3600 env LOOM_ROUNDS=10 ${test_compression} Cluster)
loom_test(release.compressed_search 900 ${compressed} tests/run tests/system/replicated/test_search_commands.py ${server})
loom_test(release.compressed_applications 3600 sh -c "tools/setup --applications && $*" sh ${compressed}
          tests/run applications --preset ${preset})

loom_test(release.soak 3600 tests/run soak --server ${server} --minutes 44)

# Tiering. The long runs keep their files on a real disk, except those that flush before each command.
set(tiering_programs ${server} $<TARGET_FILE:loomcache_admin> $<TARGET_FILE:loomcache_inspect>)
foreach(area tiering tiering_faults tiering_cluster tiering_races)
  set(test_${area} tests/run tests/system/integration/test_${area}.py ${tiering_programs})
  loom_test(release.${area} 3600 env LOOM_SCALE=8 ${test_${area}})
endforeach()
loom_test(integration.tiering 600 ${test_tiering})
loom_test(integration.tiering_faults 600 ${test_tiering_faults})
loom_test(integration.tiering_cluster 600 ${test_tiering_cluster} Followers Handovers Partitions Damage Huge)
foreach(role cache store)
  loom_test(release.tiered_week_${role} 3600 tests/run measure tiered-week --binary ${server}
            --admin $<TARGET_FILE:loomcache_admin> --role ${role})
endforeach()
loom_test(release.tiered_dialogues 3600 tests/run tests/compatibility/differential/dialogues.py --binary ${server}
          --tiering)
set(forced env LOOM_TIERING=force)
foreach(area aggregations answers databases families resizing search search_commands search_examples spanning
        spanning_scripts)
  loom_test(release.tiered_${area} 900 ${forced} tests/run tests/system/replicated/test_${area}.py ${server})
endforeach()
loom_test(release.tiered_vector_sets 900 ${forced} tests/run tests/compatibility/families/test_vector_sets.py ${server})
loom_test(release.tiered_libraries 1800 ${forced} tests/run tests/compatibility/libraries/test_libraries.py ${server})

include(${CMAKE_CURRENT_LIST_DIR}/fuzz/replay.cmake)
loom_test(nightly.fuzz 7200 tests/run fuzz --seconds 75)
# The debug preset has smaller unity batches, so only it shows some missing includes.
loom_test(release.debug 7200 tools/test --fast)
foreach(kind thread address)
  loom_test(nightly.sanitize_${kind} 7200 tests/run sanitize ${kind} --programs ${PROJECT_BINARY_DIR})
endforeach()

loom_test(simulation.large_cluster 300 large_cluster)
loom_test(simulation.scenarios 1800 scenarios)
set(seeds tests/run tests/simulation/seeds.py $<TARGET_FILE:simulator>)
loom_test(simulation.quick 600 ${seeds} search --first 101 --seeds $<IF:$<CONFIG:Debug>,10,40> --jobs 2)
if(CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)  # The build whose failures are listed.
  loom_test(simulation.seeds 900 ${seeds} check)
endif()
loom_test(unit.expected_failures 60 tests/run tests/simulation/test_seeds.py)
# One job each, because the fuzzers have the other core.
loom_test(nightly.sessions 3600 env LOOM_RUNS=3000 $<TARGET_FILE:scenarios> "--test-case=session fuzzer:*")
loom_test(nightly.simulation 3600 ${seeds} search --minutes 14)
loom_test(nightly.simulation_twice 3600 ${seeds} search --twice --minutes 2)
loom_test(nightly.simulation_moves 3600 ${seeds} search --with moves,transactions --minutes 6)
loom_test(differential.vector_sets 300 tests/run tests/compatibility/families/test_vector_sets.py ${server})
foreach(folder system/admin system/backup system/campaign system/console system/interop system/limits system/overview
               deployment/k8s compatibility/libraries)
  include(${CMAKE_CURRENT_LIST_DIR}/${folder}/suites.cmake)
endforeach()
