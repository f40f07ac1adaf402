"""A process' stamp is that of the source files at its start."""

import os
import subprocess
import sys

import pytest

from moorings_core.clusters.restarts import code_stamp


@pytest.fixture
def package(tmp_path, monkeypatch):
    directory = tmp_path / "stamped"
    (directory / "inner").mkdir(parents=True)
    (directory / "__init__.py").touch()
    (directory / "inner/module.py").write_text("A = 1\n")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(code_stamp, "PACKAGES", ("stamped", "not_installed"))
    return directory


def test_sources_count_and_bytecode_does_not(package):
    stamps = [code_stamp.installed()]
    (package / "__pycache__").mkdir()
    (package / "__pycache__/module.pyc").touch()
    assert code_stamp.installed() == stamps[0]
    os.utime(package / "inner/module.py", (1, 1))
    stamps.append(code_stamp.installed())
    (package / "inner/module.py").unlink()
    stamps.append(code_stamp.installed())
    assert len(set(stamps)) == 3


def test_a_child_is_outdated_once_a_source_changes(package):
    with code_stamp.mark_for_child() as mark:
        child = subprocess.Popen([sys.executable, "-c", "import sys; sys.stdin.read()"], stdin=subprocess.PIPE, pass_fds=[mark])
    with child:
        assert not code_stamp.is_outdated(child.pid)
        (package / "inner/module.py").write_text("A = 22\n")
        assert code_stamp.is_outdated(child.pid)


def test_a_process_without_a_stamp_is_outdated_and_none_is_not():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as child:
        assert code_stamp.is_outdated(child.pid)
    assert not code_stamp.is_outdated(0)
