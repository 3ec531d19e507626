"""Shared modules of the scripts in tests/drivers/. Standard library only."""
