# Redis's files and replication protocol, tested with real peers. REDIS_PEERS adds versions: see tests/run install redis-peers.

foreach(area cluster families log_start master moves newer_masters replica replica_faults saving stream takeover whole_cluster)
  loom_test(interop.${area} 900 tests/run tests/system/interop/test_${area}.py ${server})
endforeach()
