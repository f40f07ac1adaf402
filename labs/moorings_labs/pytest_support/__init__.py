"""The parts of `pytest_plugin` that it imports on first use: the marker `lab_backends`, a failed test's folder, and the pause."""
