"""The marker and the option that repeat tests for versions of Kubernetes. The labs are replaced by records of their flags."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow
CONFTEST = """
from unittest.mock import Mock
from moorings_labs import pytest_plugin
from moorings_labs.pytest_support import rights

def make(name, file, *flags):
    print("UP", *(flag for flag in flags if "kubernetes=" in flag))
    return Mock()

pytest_plugin.make = make
pytest_plugin.remove = lambda name: []
rights.require = lambda: None
"""
TESTS = """
import pytest

def test_first(lab, lab_kubernetes):
    print("RUN first", lab_kubernetes)

def test_second(lab, lab_kubernetes):
    print("RUN second", lab_kubernetes)

@pytest.mark.lab_kubernetes(MARKED)
def test_marked(make_lab, lab_kubernetes):
    make_lab()
    print("RUN marked", lab_kubernetes)

def test_without_a_lab():
    print("RUN plain")
"""


def run(directory, marked, *options):
    (directory / "conftest.py").write_text(CONFTEST)
    (directory / "test_matrix.py").write_text(TESTS.replace("MARKED", marked))
    command = [sys.executable, "-m", "pytest", "-qs", "-p", "no:cacheprovider", *options]
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=120)
    return done.stdout + done.stderr


def test_each_version_has_one_lab_and_the_marker_wins(tmp_path):
    output = run(tmp_path, '"v1.32"', "--lab-kubernetes=1.30,moorings")
    assert [line.lstrip(".") for line in output.splitlines() if line.lstrip(".").startswith(("UP", "RUN"))] == [
        *("UP --kubernetes=1.30", "RUN first 1.30", "RUN second 1.30"),
        *("UP --kubernetes=moorings", "RUN first moorings", "RUN second moorings"),
        *("UP --kubernetes=1.32", "RUN marked 1.32", "RUN plain"),
    ]


@pytest.mark.parametrize(("marked", "option", "message"), [("1.30", "1.30", "in quotes"), ('"1.30"', "newest", "expected a version")])
def test_a_wrong_version_is_refused(tmp_path, marked, option, message):
    assert message in run(tmp_path, marked, f"--lab-kubernetes={option}")
