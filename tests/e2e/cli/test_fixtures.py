"""The pytest fixtures as a user's own project meets them: pytest runs as a program of its own, on files of the test."""

import os
import signal
import subprocess
import sys

import pytest

from moorings_labs import layout
from moorings_labs.cluster import run
from moorings_labs.host import leak_check
from moorings_labs.pytest_plugin import text_of
from tests.e2e.cli.test_lab_lifecycle import await_path, what_changed

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
SMALL = "lab: {profile: fast, nodes: [{name: server, roles: [server]}, {count: 1}]}\n"
PYTEST = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider"]


@pytest.mark.alone
def test_interrupted_while_the_fixture_makes_a_lab_nothing_of_it_is_left(tmp_path):
    (tmp_path / "cluster.yaml").write_text(SMALL)
    (tmp_path / "test_mine.py").write_text("def test_mine(lab):\n    pass\n")
    before = leak_check.read()
    command = [*PYTEST, "--lab-file", "cluster.yaml", "test_mine.py"]
    process = subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)
    name = f"t{process.pid}"
    await_path(process, layout.root() / name / "nodes" / "node-1" / "pid")
    os.killpg(process.pid, signal.SIGINT)  # as a terminal does
    words, _ = process.communicate(timeout=120)
    assert "KeyboardInterrupt" in words
    assert layout.load(name) is None
    assert what_changed(name, before) == []


def test_a_lab_that_is_not_there_cannot_be_reused(tmp_path):
    (tmp_path / "test_mine.py").write_text("def test_mine(lab):\n    pass\n")
    done = run([*PYTEST, "--lab-reuse", "nowhere", str(tmp_path)], check=False)
    assert done.returncode != 0
    assert "--lab-reuse nowhere: there is no such lab" in done.stdout


def test_a_cluster_file_is_given_as_text_as_path_or_as_dict(tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(SMALL)
    assert text_of(SMALL) == text_of(file) == text_of(str(file)) == SMALL
    assert text_of({"lab": {"profile": "fast"}}) == "lab:\n  profile: fast\n"
    assert text_of("") == ""
