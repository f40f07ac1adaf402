"""Orphaned sandboxes: shims missing in two successive lists."""

import json
import os
import socket
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.cri import orphaned_sandboxes
from moorings_core.kubernetes.cri.orphaned_sandboxes import Shim, lost

ids = st.sets(st.sampled_from("abcd"))


def shim(name):
    return Shim(1, name, "k8s.io", "/usr/bin/containerd-shim-runc-v2", Path("/run") / name)


@given(ids, ids, ids)
def test_only_sandboxes_missing_in_two_lists_are_orphaned(running, known, suspects):
    found = {s.id for s in lost([shim(name) for name in sorted(running)], known, suspects)}
    assert found == (running & suspects) - known


def add_process(directory, words, cwd, pid_namespace="pid:[1]", user=0):
    (directory / "ns").mkdir(parents=True)
    (directory / "ns/pid").symlink_to(pid_namespace)
    (directory / "status").write_text(f"Name:\t{words[0]}\nUid:\t{user}\t0\t0\t0\n")
    (directory / "cmdline").write_text("\0".join(words))
    (directory / "cwd").symlink_to(cwd)


@pytest.mark.parametrize(
    ("namespace", "bundle", "identity", "counts"),
    [
        ("k8s.io", "sandbox", {}, True),
        ("k8s.io", "gone (deleted)", {}, True),
        ("k8s.io", ".", {}, False),
        ("default", "gone (deleted)", {}, False),
        ("default", "sandbox", {}, False),
        ("k8s.io", "sandbox", {"pid_namespace": "pid:[2]"}, False),
        ("k8s.io", "sandbox", {"user": 1000}, False),
    ],
)
def test_only_the_runtimes_own_shims_of_sandboxes_count(tmp_path, monkeypatch, namespace, bundle, identity, counts):
    monkeypatch.setattr(orphaned_sandboxes, "PROC", tmp_path)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "sandbox").mkdir()
    (tmp_path / "sandbox/config.json").write_text(json.dumps({"annotations": {"io.kubernetes.cri.container-type": "sandbox"}}))
    add_process(tmp_path / str(os.getpid()), ["containerd"], tmp_path)
    words = ["containerd-shim", "-namespace", namespace, "-id", "a", "-address", "socket"]
    add_process(tmp_path / str(os.getpid() + 1), words, tmp_path / bundle, **identity)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("socket")
        listener.listen()
        assert bool(orphaned_sandboxes.shims(Path("socket"))) is counts
