# Which tests are quick, and how tests overlap.
# tools/test gives ctest eight slots, and a test takes one unless it is named here.
get_directory_property(all_tests TESTS)

# Sets a property of the tests whose names begin with one of the patterns.
function(loom_schedule property value)
  list(JOIN ARGN | patterns)
  set(tests ${all_tests})
  list(FILTER tests INCLUDE REGEX "^(${patterns})")
  set_tests_properties(${tests} PROPERTIES ${property} ${value})
endfunction()

# What tools/test runs without options. tests/CMakeLists.txt names their programs, and tools/setup their packages.
set(quick_tests ${all_tests})
list(FILTER quick_tests INCLUDE REGEX "^(unit\\..*|simulation.(quick|scenarios)|campaign.(replies|faults_kill)|upgrade.fixtures)$")
set_property(TEST ${quick_tests} APPEND PROPERTY LABELS quick)

# These keep a core busy. They start first: later, tests that need one slot would take each slot that becomes free.
set(busy simulation healing "integration.(memory|process_memory)" replicated.busy
    "limits.(walk|promises|client_buffers|forwarded_buffers)" "campaign.(clients|work|replies_aged)")
set(crashing campaign.faults)
loom_schedule(PROCESSORS 3 ${busy})
loom_schedule(COST 4000 ${busy})
loom_schedule(PROCESSORS 2 ${crashing})
loom_schedule(COST 2000 ${crashing})
loom_schedule(RUN_SERIAL ON release "nightly.(campaign|sanitize|kubernetes)")
loom_schedule(PROCESSORS 4 "nightly.(fuzz|simulation|sessions)")
loom_schedule(COST 5000 nightly.fuzz)

# These mostly wait, so they take the slots beside the busy ones.
loom_schedule(COST 3000 overview.servers k8s.scale "integration.(pods|repair)")
# These take long, so they must not start last. A cost is higher than the seconds that ctest remembers of other tests.
loom_schedule(COST 1000 limits.making_room unit.storage upgrade.fixtures upgrade.released_check libraries package
              console.browser "k8s.(server|chart|alerts)"
              "integration.(cluster|compression|without_log|helpers)" "interop.((whole_)?cluster|takeover|master|newer_masters)")

# Each new log fills its first segment with zeros. The other tests keep the default of 64 MB.
set(about_commands admin console differential interop overview libraries upgrade.mixed
    "integration.(acl|forward|helpers|http|password|scripts|sessions|standalone|tiering|tls|without_log)"
    release.tiered_dialogues "campaign.(replica|replies$|replies_[^a])")
loom_schedule(ENVIRONMENT LOOMCACHE_WAL_SEGMENT_SIZE=4mb ${about_commands} backup limits replicated
              "integration.(cluster|handover|health|membership|repair|service|transactions|verify)")

# Concurrent tests wait for each other's syncs. Those that need no real disk keep their files in a large /dev/shm.
execute_process(COMMAND df --output=avail --block-size=1G /dev/shm OUTPUT_VARIABLE free_gb ERROR_QUIET)
string(REGEX MATCH "[0-9]+" free_gb "${free_gb}")
if(free_gb GREATER_EQUAL 6)
  loom_schedule(ENVIRONMENT_MODIFICATION TMPDIR=set:/dev/shm ${about_commands} unit.storage upgrade.released
                "replicated.(answers|databases|eviction|families|leases|one_server|search|sentinel|settings|statistics|views)")
endif()
