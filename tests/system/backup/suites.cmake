# Backups and their restore.
foreach(area one_server cluster continuous standby indexes redis_indexes remote)
  loom_test(backup.${area} 600 tests/run tests/system/backup/test_${area}.py ${server} $<TARGET_FILE:loomcache_admin>)
endforeach()
