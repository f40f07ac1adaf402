"""The author of a backend tests it in his own project by the contract that the installed moorings brings."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.packages import install

pytestmark = pytest.mark.slow
TEST = """
from moorings_testing.contracts.store import StoreContract


class TestMine(StoreContract):
    backend = "{}"
"""


@pytest.fixture
def tested(tmp_path):
    """A function that runs the contract on a backend of an installed package, with pytest as it is without any configuration."""
    site, project = tmp_path / "site", tmp_path / "project"
    project.mkdir()
    entries = "[moorings.store]\n" + "".join(f"{name} = shelf:{name}\n" for name in ("shelf", "hasty", "forgetful"))
    install(site, "shelf", Path(__file__).with_name("shelf.py").read_text(), entries)

    def run(backend):
        (project / "test_mine.py").write_text(TEST.format(backend))
        command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "no:xdist"]
        ran = subprocess.run(command, cwd=project, env=os.environ | {"PYTHONPATH": str(site)}, capture_output=True, text=True, timeout=100)
        return ran.returncode, ran.stdout + ran.stderr

    return run


@pytest.mark.parametrize("backend", ["shelf", "shelf:shelf", "shelf:"])
def test_a_right_store_passes(tested, backend):
    code, output = tested(backend)
    assert code == 0, output
    assert re.search(r"^1[0-9] passed, \d skipped in", output, re.MULTILINE), output


def test_a_failure_says_what_the_port_promises(tested):
    code, output = tested("hasty")
    assert code == 1, output
    assert "- promised by the port store, not kept by hasty -" in output
    assert "A commit is written as a whole or not at all" in output
    assert "the refused commit has written its other operation" in output
    assert "assert Record(key='b', value=b'2', revision=2) is None" in output, "pytest explains the values of the contract's assertions"


def test_a_store_that_loses_what_it_acknowledged_fails(tested):
    code, output = tested("forgetful")
    assert code == 1, output
    assert "acknowledged writes are lost" in output
