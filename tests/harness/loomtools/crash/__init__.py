"""The parts of tests/drivers/crash-test: a private network, nodes, faults, load, and the report."""
