# loomcache-admin, against real servers.
loom_test(admin.commands 600 tests/run tests/system/admin/test_commands.py ${server} $<TARGET_FILE:loomcache_admin>)
