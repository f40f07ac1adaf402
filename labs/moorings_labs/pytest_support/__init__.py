"""The parts of `pytest_plugin` beside its fixtures. Every run of pytest imports `failure_hooks`; the others load on first use."""
