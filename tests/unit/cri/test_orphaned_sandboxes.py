"""Orphaned sandboxes: shims missing in two successive lists."""

from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st

from moorings_core.cri import orphaned_sandboxes
from moorings_core.cri.orphaned_sandboxes import Shim, lost

ids = st.sets(st.sampled_from("abcd"))


def shim(name):
    return Shim(1, name, "k8s.io", "/usr/bin/containerd-shim-runc-v2", Path("/run") / name)


@given(ids, ids, ids)
def test_only_sandboxes_missing_in_two_lists_are_orphaned(running, known, suspects):
    found = {s.id for s in lost([shim(name) for name in sorted(running)], known, suspects)}
    assert found == (running & suspects) - known


def test_a_shim_of_the_runtime_whose_bundle_is_gone_counts_and_a_user_s_own_does_not(tmp_path, monkeypatch):
    monkeypatch.setattr(orphaned_sandboxes, "PROC", tmp_path)
    (tmp_path / "bundle").mkdir()
    for pid, namespace, bundle in ((1, "k8s.io", "gone (deleted)"), (2, "default", "gone (deleted)"), (3, "k8s.io", "bundle")):
        (tmp_path / str(pid)).mkdir()
        (tmp_path / f"{pid}/cmdline").write_text("\0".join(["containerd-shim", "-namespace", namespace, "-id", "a", "-address", "/socket"]))
        (tmp_path / f"{pid}/cwd").symlink_to(tmp_path / bundle)
    assert [shim.pid for shim in orphaned_sandboxes.shims(Path("/socket"))] == [1]
