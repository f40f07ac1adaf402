"""The parts of `pytest_plugin` beside its fixtures. Every run of pytest imports `failure_hooks`; the others load on first use.

`failure_folder` exports the labs of a failed test, `fault_hooks` heals a test's faults, and `backend_marker` implements `lab_backends`.
"""
