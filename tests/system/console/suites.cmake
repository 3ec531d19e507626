# The console, over HTTP and in Chromium.
loom_unit_test(console LINK loom_console)
loom_test(console.http 300 tests/run tests/system/console/test_http.py ${server})
loom_test(console.browser 900 tests/run tests/system/console/test_browser.py ${server})
loom_test(console.data 900 tests/run tests/system/console/test_data.py ${server})
loom_test(console.operations 900 tests/run tests/system/console/test_operations.py ${server})
