"""The parts of transformers_server.py."""
