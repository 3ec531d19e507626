"""The parts of tests/run campaign: a private network, nodes, faults, load, and the report."""
