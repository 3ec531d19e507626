# Servers in control groups: see docs/development/memory-tests.md.
if(LOOM_SANITIZE)  # A sanitizer's own memory would count.
  return()
endif()
set(walk tests/run tests/system/limits/walk_commands.py ${server})
set(carry tests/run tests/system/limits/carry_values.py ${server} $<TARGET_FILE:loomcache_admin>)
set(room tests/run tests/system/limits/making_room.py ${server} --limit-mb 128)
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
loom_test(limits.sparse_value 900 ${carry} --limit-mb 128 --value-mb 56 --types bloom --steps restore)
loom_test(limits.making_room 900 ${room})
loom_test(limits.making_room_across 900 ${room} --partitions 4 --cases take_from_cache cold_hashes whole_units
          many_commands take_across list_end zset_end long_heads long_fields)
loom_test(limits.small_container 900 ${small})
loom_test(limits.hidden_limits 900 tests/run tests/system/limits/hidden_limits.py ${server} --limit-mb 256)
loom_test(limits.later_effects 900 tests/run tests/system/limits/later_effects.py ${server} --limit-mb 128)
loom_test(limits.long_elements 900 ${long} --limit-mb 128)
loom_test(limits.client_buffers 900 ${buffers} --limit-mb 128)
loom_test(limits.forwarded_buffers 900 ${buffers} --limit-mb 192 --profile store --nodes 3 --page-bytes 60000
          --cases one_page different_pages long_pipeline --settings --io-uring no)

foreach(profile cache store)
  foreach(nodes 1 3)
    loom_test(nightly.walk_${profile}_${nodes} 7200 ${walk} --profile ${profile} --nodes ${nodes})
    loom_test(nightly.buffers_${profile}_${nodes} 1800 ${buffers} --limit-mb 256 --profile ${profile} --nodes ${nodes})
  endforeach()
endforeach()
foreach(partitions 1 4)
  loom_test(nightly.making_room_${partitions} 1800 ${room} --partitions ${partitions}
            --cases take_from_cache take_from_tier large_value cold_values cold_sets large_entry small_growth whole_units
            pipelines)
endforeach()
loom_test(nightly.large_values 7200 ${carry} --pauses)
loom_test(nightly.huge_value 7200 ${carry} --pauses --limit-mb 7168 --types list --timeout 900)
loom_test(nightly.long_elements 3600 ${long} --nodes 3)
loom_test(nightly.small_containers 1800 ${small} --nodes 3)
loom_test(nightly.full_store 3600 tests/run tests/system/limits/fill_store.py ${server} --limit-mb 1024)

# Aged servers: see docs/development/aged-servers.md.
set(aged tests/run aged-test --binary ${server})
set(aged_diff tests/run diff-test --binary ${server} --aged)
loom_test(aged.cache 900 ${aged} --roles cache --seed 1 --case 0 1 2 3 4 5 6 7 8)
# An orderly stop while writes wait for cold values.
loom_test(aged.tiered_cache 900 ${aged} --roles tiered-cache --seed 1 --case 133)
# A large MULTI, scripts and an MGET over cold values, and lists that are read and deleted.
loom_test(aged.tiered_store 900 ${aged} --roles tiered-store --seed 1 --case 1 8 20 88 608)
# Transactions that write 9 to 13 MB, the later ones after many cold values were read.
loom_test(aged.transactions 900 ${aged} --roles tiered-store --seed 800322029 --case 45 61 85)
# Transactions of over 130,000 commands.
loom_test(aged.long_transactions 900 ${aged} --roles cache --seed 244650630 --case 18 191)
# Over four hundred long pipelines through a store's follower.
loom_test(nightly.aged_crowd 900 ${aged} --roles store --nodes 3 --follower --seed 382935156 --case 76 76 76)
# Over nine hundred short pipelines of reads, whose clients read late.
loom_test(nightly.aged_readers 900 ${aged} --roles store --nodes 3 --follower --seed 255543720 --case 6 6 6)
# Two hundred long pipelines through a follower.
loom_test(nightly.aged_pipelines 900 ${aged} --roles tiered-store --nodes 3 --follower --seed 569668394 --case 56 56 56)
foreach(role cache tiered-store)
  string(REPLACE - _ name nightly.compressed_aged_${role})
  loom_test(${name} 3600 env LOOM_COMPRESSION=force ${aged_diff} ${role} --rounds 100)
  loom_test(${name}_work 3600 env LOOM_COMPRESSION=force ${aged} --roles ${role} --cases 30)
endforeach()
loom_test(aged.differential 900 ${aged_diff} cache --rounds 15 --seed 2)

foreach(role cache tiered-cache tiered-store store)
  string(REPLACE - _ name nightly.aged_${role})
  loom_test(${name}_1 7200 ${aged} --roles ${role} --cases 300)
  loom_test(${name}_3 7200 ${aged} --roles ${role} --cases 100 --nodes 3)
  # The four roles together compare a million commands in each shape.
  loom_test(${name}_diff_1 7200 ${aged_diff} ${role} --comparisons 250000)
  loom_test(${name}_diff_3 14400 ${aged_diff} ${role} --comparisons 250000 --one-redis 16)
  loom_test(${name}_admin 7200 tests/run tests/system/admin/test_commands.py ${server} $<TARGET_FILE:loomcache_admin>
            --aged ${role} Cluster)
endforeach()
loom_test(nightly.aged_cgroup_v2 14400 tests/run cgroup-v2 --cpus 2 ${aged} --roles cache tiered-store --cases 20
          --timeout 600)
