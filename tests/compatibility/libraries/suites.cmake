# Unchanged libraries that need JSON and search. The first run installs them with npm and micromamba.
loom_test(libraries.search 900 ${python} tests/compatibility/libraries/test_libraries.py ${server})
