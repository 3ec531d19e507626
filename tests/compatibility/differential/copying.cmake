# The tests of tools/copy-from-redis. REDIS_PEERS adds other versions of Redis and Valkey.

foreach(script copying copying_blocked)
  loom_test(differential.${script} 180 tests/run tests/compatibility/differential/${script}.py --binary ${server})
endforeach()
loom_test(differential.copying_scan 180 tests/run tests/compatibility/differential/copying.py --binary ${server} --scan)
foreach(area files live clusters migration sentinel)
  loom_test(differential.copying_${area} 300 tests/run tests/compatibility/differential/copying_${area}.py ${server})
endforeach()
loom_test(release.copying_migration 900
          env KEYS=300000 WRITING_S=60 tests/run tests/compatibility/differential/copying_migration.py ${server})

loom_unit_test(copier LINK loom_copier Threads::Threads)
target_compile_definitions(copier_test PRIVATE LOOM_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus")
