"""The parts of tools/crash-test: a private network, nodes, faults, load, and the report."""
