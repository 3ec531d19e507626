"""The parts of tests/run crash-test: a private network, nodes, faults, load, and the report."""
