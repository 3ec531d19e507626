# How tests overlap. tools/test gives ctest eight slots, and a test takes one unless it is named here.
get_directory_property(all_tests TESTS)

# Sets a property of the tests whose names begin with one of the patterns.
function(loom_schedule property value)
  list(JOIN ARGN | patterns)
  set(tests ${all_tests})
  list(FILTER tests INCLUDE REGEX "^(${patterns})")
  set_tests_properties(${tests} PROPERTIES ${property} ${value})
endfunction()

# These keep a core busy.
loom_schedule(PROCESSORS 3 simulation healing "[a-z]+.crash" "integration.(random_clients|memory|process_memory)"
              replicated.busy)
loom_schedule(RUN_SERIAL ON nightly)

# These take long, so they start first.
loom_schedule(COST 100 simulation.seeds overview.servers upgrade.released_check libraries healing
              "integration.(cluster|repair|without_log|helpers)" "interop.(whole_)?cluster" k8s.scale console.browser)

# Each new log fills its first segment with zeros. The other tests keep the default of 64 MB.
loom_schedule(ENVIRONMENT LOOMCACHE_WAL_SEGMENT_SIZE=4mb admin backup console differential interop overview replicated
              "integration.(acl|cluster|forward|handover|helpers|http|scripts|sessions|standalone|verify|without_log)"
              "integration.(health|membership|password|repair|service|tls|transactions)" upgrade.mixed)
