# Redis's files and replication protocol, tested with real peers. REDIS_PEERS adds versions: see tests/run redis-peers.

foreach(area cluster families log_start master moves newer_masters replica replica_faults saving stream takeover whole_cluster)
  loom_test(interop.${area} 300 tests/run tests/system/interop/test_${area}.py ${server})
endforeach()

foreach(role master replica)
  set(replication tests/run diff-test --binary ${server} --replication ${role})
  loom_test(differential.as_${role} 300 ${replication} --rounds 9 --seed 2)
  loom_test(nightly.as_${role} 3600 ${replication} --minutes 10)
endforeach()
