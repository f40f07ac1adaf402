"""Every example with a lab passes as a user runs it: copied by `moorings examples`, without this repository's pytest settings."""

import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from moorings_labs.cluster import run

EXAMPLES = sorted(file.parent.name for file in Path(__file__).parents[3].glob("labs/examples/*/cluster.yaml"))
EXAMPLES.remove("my-app")  # it needs its images: see e2e/install/test_my_app.py
EXAMPLES.remove("redis-sentinel")  # it has a search instead of a test: see tests/explore_real
SECONDS = 600

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(SECONDS + 60)]
ALONE = (
    "two-racks",  # no request may take 2 s, which is not certain beside several other labs
    "database-power-cut",  # it expects unsynced data to be lost, which other tests can make the kernel write back
)


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.alone] if name in ALONE else []) for name in EXAMPLES])
def test_a_copy_of_the_example_passes(name, tmp_path):
    copy = run([sys.executable, "-m", "moorings_core.cli", "examples", name, str(tmp_path)]).stdout.strip()
    report = tmp_path / "report.xml"
    environment = {key: value for key, value in os.environ.items() if not key.startswith(("PYTEST_", "PYTHONPATH"))}
    command = [sys.executable, "-m", "pytest", "--strict-markers", f"--junitxml={report}"]
    result = subprocess.run(command, cwd=copy, env=environment, capture_output=True, text=True, timeout=SECONDS)
    assert result.returncode == 0, result.stdout + result.stderr
    assert [skip.get("message") for skip in ElementTree.parse(report).iter("skipped")] == []
