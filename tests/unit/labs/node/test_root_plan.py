"""Which of the machine's mounts a node gets, and `lab.mounts`."""

from pathlib import Path

import pytest

from moorings_core.config import ConfigError, load_text
from moorings_core.config.validation import Machine, validate
from moorings_core.kernel.mounts import Mount
from moorings_core.ports.cluster import LabMount
from moorings_labs import layout
from moorings_labs.node import root_plan


def test_layers_leave_out_the_kernel_containers_and_other_labs():
    kept = {"/home": "btrfs", "/": "ext4", "/labs": "xfs", "/dev/shm": "tmpfs", "/system": "ext4"}
    skipped = {"/sys/fs/cgroup": "cgroup2", "/net": "autofs", "/labs/a/nodes/n": "ext4", "/var/log": "xfs", "/var/lib/docker/x": "overlay"}
    table = [Mount(1, path, "8:1", "/", kind, "", (), ()) for path, kind in (kept | skipped).items()]
    layers = root_plan.layers(table, root_plan.OWN, Path("/labs"))
    assert [layer["path"] for layer in layers] == ["/", "/dev", "/dev/shm", "/home", "/labs", "/run", "/system"]
    assert [layer["path"] for layer in layers if layer["is_volatile"]] == ["/dev", "/dev/shm", "/run"]


@pytest.mark.parametrize(
    ("entries", "error"),
    [
        ("results", "absolute path"),
        ("/srv/../etc", "absolute path"),
        ("//etc/", "its own /etc"),
        ("/proc/sys", "its own /proc/sys"),
        ("{nodePath: /a}", "hostPath"),
        ("/a, {hostPath: /b, nodePath: /a/}", "twice"),
        pytest.param(", ".join(f"/d{number}" for number in range(65)), "at most 64", id="65"),
    ],
)
def test_wrong_mounts_are_refused(entries, error):
    with pytest.raises(ConfigError, match=error):
        load_text(f"lab: {{mounts: [{entries}]}}")


def test_a_missing_directory_is_named_before_a_lab_is_made(tmp_path):
    with pytest.raises(ConfigError, match=r"lab.mounts\[0\].*create it first"):
        validate(f"lab: {{mounts: [{tmp_path}/absent]}}", "file", Machine(tmp_path, {}, 10))


@pytest.fixture
def new_lab(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    monkeypatch.setattr(layout.Layout, "node_run", lambda *_: tmp_path)
    monkeypatch.chdir(tmp_path)
    place = layout.Layout("lab", 1)
    place.root.mkdir()
    return place


def test_a_mounted_resolv_conf_is_not_overwritten(new_lab, tmp_path):
    mount = LabMount(host_path=str(tmp_path / "resolv.conf"), node_path="/etc/resolv.conf")
    assert root_plan.prepare(new_lab, "server", [])["resolv_conf"]
    assert not root_plan.prepare(new_lab, "server", [mount])["resolv_conf"]


def test_every_start_has_the_directory_of_the_first(new_lab, tmp_path, monkeypatch):
    root_plan.prepare(new_lab, "server", [])
    monkeypatch.chdir("/")
    assert root_plan.prepare(new_lab, "server", [])["working_directory"] == str(tmp_path)
