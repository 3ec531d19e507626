"""Shared modules of the scripts in tools/. Standard library only."""
