"""Runs the tests of an example as a user does, without this repository's pytest settings."""

import os
import subprocess
import sys
from xml.etree import ElementTree

SECONDS = 600


def assert_tests_pass(example, report, *, python=sys.executable, environment=None):
    """Run pytest in the example's folder. pytest itself fails if it finds no test, and a skipped test fails here."""
    if environment is None:
        environment = {key: value for key, value in os.environ.items() if not key.startswith(("PYTEST_", "PYTHONPATH"))}
    command = [python, "-m", "pytest", "--strict-markers", f"--junitxml={report}"]
    result = subprocess.run(command, cwd=example, env=environment, capture_output=True, text=True, timeout=SECONDS)
    assert result.returncode == 0, result.stdout + result.stderr
    assert [skip.get("message") for skip in ElementTree.parse(report).iter("skipped")] == []
