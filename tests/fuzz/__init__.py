"""Fuzz targets for the parsers written here; `make fuzz` runs them with atheris.

Each module has `seeds()`, valid inputs to start from, and `check(data)`, which fails on any exception that the parser's callers
don't handle and on a wrong result. Inputs that have failed become tests in tests/unit/test_fuzz_targets.py.
"""

TARGETS = ("protobuf", "http2", "dns_messages", "copier", "heartbeats")
