"""Every example with a lab passes as a user runs it: copied by `moorings examples`, without this repository's pytest settings."""

import sys
from pathlib import Path

import pytest

from moorings_labs.cluster import run
from tests.support.example_tests import SECONDS, assert_tests_pass

EXAMPLES = sorted(file.parent.name for file in Path(__file__).parents[3].glob("labs/examples/*/cluster.yaml"))
EXAMPLES.remove("my-app")  # it needs its images: see e2e/install/test_my_app.py
EXAMPLES.remove("redis-sentinel")  # it has a search instead of a test: see tests/explore_real

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(SECONDS + 60)]
ALONE = (
    "two-racks",  # no request may take 2 s, which is not certain beside several other labs
    "database-power-cut",  # it expects unsynced data to be lost, which other tests can make the kernel write back
)


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.alone] if name in ALONE else []) for name in EXAMPLES])
def test_a_copy_of_the_example_passes(name, tmp_path):
    copy = run([sys.executable, "-m", "moorings_core.cli", "examples", name, str(tmp_path)]).stdout.strip()
    assert_tests_pass(copy, tmp_path / "report.xml")
