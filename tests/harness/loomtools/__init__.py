"""The harness of all Python tests, and the commands of tests/run, which puts it on Python's path."""
