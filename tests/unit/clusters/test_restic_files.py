"""machines.restic: which files are taken, and what the script on a host does with them."""

import bz2
import hashlib
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from moorings_core.clusters.lifecycle import restic_files
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.lifecycle.restic_files import ResticFiles
from moorings_core.clusters.lifecycle.ssh import PREAMBLE

from .hosts import host

AMD64 = b"\x7fELF".ljust(18, b"\0") + b"\x3e\0"
ARM64 = b"\x7fELF".ljust(18, b"\0") + b"\xb7\0"


def load(directory, *contents):
    files = [directory / f"file-{index}" for index in range(len(contents))]
    for file, content in zip(files, contents, strict=True):
        file.write_bytes(content)
    return ResticFiles(files, directory)


@pytest.mark.parametrize("value", ["bin/restic", "[bin/restic]"])
def test_paths_start_at_the_cluster_file(value):
    text = f"machines: {{restic: {value}, hosts: [{{address: a, roles: [server, node]}}]}}"
    assert ClusterFile.load(Path("/shop/metal.yaml"), text).restic_files == [Path("/shop/bin/restic")]


def test_only_nodes_without_the_file_for_their_architecture_get_it(tmp_path):
    digest = hashlib.sha256(AMD64).hexdigest()
    arm = host(4, architecture="aarch64", restic=digest)
    hosts = [host(1, roles=("server",)), host(2, restic=digest), host(3), arm]
    assert [each.name for each in load(tmp_path, bz2.compress(AMD64), ARM64).lacking(hosts)] == ["host-3", "host-4"]
    assert load(tmp_path).lacking(hosts) == []
    assert load(tmp_path, AMD64).lacking([replace(arm, target=hosts[0].target)]) == []
    with pytest.raises(Refused, match="no file for aarch64, which host-4 needs"):
        load(tmp_path, AMD64).lacking(hosts)


@pytest.mark.parametrize(
    ("contents", "words"),
    [
        ([b"<html>"], "not a Linux program"),
        ([b""], "not a Linux program"),
        ([bz2.compress(AMD64)[:-9]], "can't be read"),
        ([AMD64] * 2, "second"),
    ],
)
def test_wrong_files_are_refused(tmp_path, contents, words):
    with pytest.raises(Refused, match=words):
        load(tmp_path, *contents)


def test_a_host_keeps_its_restic_if_the_new_one_is_old_or_incomplete(tmp_path, monkeypatch):
    monkeypatch.setattr(restic_files, "COPIED_RESTIC", str(tmp_path / "restic"))

    def install(version, length=None):
        program = f"#!/bin/sh\necho restic {version} compiled\n".encode()
        script = PREAMBLE + restic_files._install_script(hashlib.sha256(program).hexdigest())
        return subprocess.run(["sh", "-c", script], input=program[:length], capture_output=True, check=False).returncode

    assert (install("0.18.1"), install("0.14.0"), install("0.19.0", -3)) == (0, 1, 1)
    assert ["0.18.1" in file.read_text() for file in tmp_path.iterdir()] == [True]
