# Servers in control groups: see docs/development/memory-tests.md.
if(LOOM_SANITIZE)  # A sanitizer's own memory would count.
  return()
endif()
set(walk tests/run tests/system/limits/walk_commands.py ${server})
set(carry tests/run tests/system/limits/carry_values.py ${server} $<TARGET_FILE:loomcache_admin>)
set(room tests/run tests/system/limits/making_room.py ${server} --limit-mb 128)
set(promises tests/run tests/system/limits/promises.py ${server})
set(small tests/run tests/system/limits/small_container.py ${server})
set(buffers tests/run tests/system/limits/client_buffers.py ${server})
set(long tests/run tests/system/limits/long_elements.py ${server})

loom_test(limits.walk_cache 900 ${walk} --limit-mb 128 --clients 100 --every 11)
loom_test(limits.walk_store 900 ${walk} --limit-mb 128 --clients 100 --every 23 --profile store --nodes 3
          --kinds cluster keys list)
# These commands collect their replies from other nodes.
loom_test(limits.walk_gathering 900 ${walk} --limit-mb 192 --profile store --nodes 3 --forms crowd
          --commands sort_ro cache.report|hot client|list --kinds list keys nothing)
loom_test(limits.each_type 900 ${carry} --value-mb 3 --steps save restart backup restore)
# A copy of this value would exceed the extra memory that passes.
loom_test(limits.each_step 900 ${carry} --limit-mb 192 --value-mb 36 --types list)
# This one is small in the file.
loom_test(limits.sparse_value 900 ${carry} --limit-mb 128 --value-mb 44 --types bloom --steps restore)
loom_test(limits.making_room_even 1800 ${room} --half 0)
loom_test(limits.making_room_odd 1800 ${room} --half 1)
loom_test(limits.making_room_across 900 ${room} --partitions 4 --cases take_from_cache cold_hashes whole_units
          many_commands take_across own_writes list_end zset_end long_heads long_fields)
loom_test(limits.promises 900 ${promises} --limit-mb 256 --cases read too_large union pause huge)
loom_test(limits.promises_compressed 900 ${promises} --limit-mb 256 --cases read crowd --settings --compression auto)
loom_test(limits.promises_store 900 ${promises} --limit-mb 512 --profile store --cases deadlines)
loom_test(limits.promises_forwarded 900 ${promises} --limit-mb 256 --profile store --partitions 1
          --cases read write crowd huge)
loom_test(limits.promises_crowd 900 ${promises} --limit-mb 256 --partitions 1 --cases crowd)
loom_test(limits.promises_crowd_across 900 ${promises} --limit-mb 256 --partitions 4 --cases crowd)
loom_test(limits.promises_small_crowd 900 ${promises} --limit-mb 256 --profile store --cases small_crowd)
loom_test(limits.small_container 900 ${small})
loom_test(limits.hidden_limits 900 tests/run tests/system/limits/hidden_limits.py ${server} --limit-mb 256)
loom_test(limits.later_effects 900 tests/run tests/system/limits/later_effects.py ${server} --limit-mb 128)
loom_test(limits.long_elements 900 ${long} --limit-mb 128)
loom_test(limits.client_buffers 900 ${buffers} --limit-mb 128)
loom_test(limits.forwarded_buffers 900 ${buffers} --limit-mb 192 --profile store --nodes 3 --page-bytes 60000
          --cases one_page different_pages long_pipeline --settings --io-uring no)

foreach(profile cache store)
  foreach(nodes 1 3)
    loom_test(release.walk_${profile}_${nodes} 7200 ${walk} --profile ${profile} --nodes ${nodes})
    loom_test(release.buffers_${profile}_${nodes} 1800 ${buffers} --limit-mb 256 --profile ${profile} --nodes ${nodes})
  endforeach()
  loom_test(release.promises_${profile} 1800 ${promises} --profile ${profile})
  foreach(partitions 1 4)
    loom_test(release.promises_${profile}_${partitions} 1800 ${promises} --profile ${profile} --partitions ${partitions})
  endforeach()
endforeach()
foreach(partitions 1 4)
  loom_test(release.making_room_${partitions} 1800 ${room} --partitions ${partitions}
            --cases take_from_cache take_from_tier large_value cold_values cold_sets large_entry small_growth whole_units
            pipelines)
endforeach()
loom_test(release.large_values 7200 ${carry} --pauses)
loom_test(release.huge_value 7200 ${carry} --pauses --limit-mb 7168 --types list --timeout 900)
loom_test(release.long_elements 3600 ${long} --nodes 3)
loom_test(release.small_containers 1800 ${small} --nodes 3)
loom_test(release.full_store 3600 tests/run tests/system/limits/fill_store.py ${server} --limit-mb 1024)

foreach(role cache tiered-cache tiered-store store)
  string(REPLACE - _ name release.aged_${role}_admin)
  loom_test(${name} 7200 tests/run tests/system/admin/test_commands.py ${server} $<TARGET_FILE:loomcache_admin>
            --aged ${role} Cluster)
endforeach()
