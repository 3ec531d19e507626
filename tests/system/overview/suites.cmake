# What OVERVIEW reports of real servers.
loom_unit_test(overview LINK loom_commands)
loom_test(overview.servers 300 tests/run tests/system/overview/test_overview.py ${server})
loom_test(overview.activity 600 tests/run tests/system/overview/test_activity.py ${server})
