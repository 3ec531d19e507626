"""The harness of all Python tests and drivers. Standard library only. A folder finds it by a symbolic link."""
