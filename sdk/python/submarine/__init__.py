"""The Python SDK of Submarine."""
