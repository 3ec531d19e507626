# Backups and their restore.
foreach(area one_server cluster continuous standby indexes redis_indexes remote)
  loom_test(backup.${area} 600 tests/run tests/system/backup/test_${area}.py ${server} $<TARGET_FILE:loomcache_admin>)
endforeach()
loom_test(differential.standby 300
          tests/run tests/compatibility/differential/standby.py ${server} $<TARGET_FILE:loomcache_admin>)
