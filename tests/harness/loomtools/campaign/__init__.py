"""The shapes and runs of tests/run campaign. Each check has a package or module of its own."""
