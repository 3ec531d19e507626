# Unchanged libraries that need JSON and search. The first run installs them with npm and micromamba.
loom_test(libraries.search 900 tests/run tests/compatibility/libraries/test_libraries.py ${server})
loom_test(libraries.cluster 600 tests/run tests/compatibility/libraries/test_cluster_clients.py ${server})
loom_test(libraries.balancer 600 tests/run tests/compatibility/libraries/test_balancer.py ${server})
set_property(TEST libraries.search libraries.cluster libraries.balancer APPEND PROPERTY RESOURCE_LOCK node_modules)
