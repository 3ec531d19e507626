"""One file for each command of tests/run."""
