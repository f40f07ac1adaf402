"""Labs in a container of a CI system: their directory is on an overlay, which can hold no upper layer of another one."""

import subprocess

import pytest

from moorings_core.kernel import mounts
from moorings_labs import layout
from moorings_labs.host import doctor, snapshotter
from moorings_labs.image import golden_image


@pytest.fixture
def overlay(tmp_path, monkeypatch):
    """A directory for labs on an overlay."""
    for name in ("lower", "upper", "work", "merged"):
        (tmp_path / name).mkdir()
    options = f"lowerdir={tmp_path}/lower,upperdir={tmp_path}/upper,workdir={tmp_path}/work"
    subprocess.run(["mount", "-t", "overlay", "overlay", "-o", options, str(tmp_path / "merged")], check=True)
    monkeypatch.setenv(layout.ROOT, str(tmp_path / "merged" / "labs"))
    yield tmp_path / "merged"
    mounts.unmount(tmp_path / "merged")


def test_base_images_use_the_native_snapshotter_and_doctor_reports_it(overlay):
    assert snapshotter.snapshotter() == "native"
    unpacked = golden_image.directory() / "io.containerd.snapshotter.v1.native" / "snapshots"
    assert list(unpacked.glob("*/bin/busybox"))
    (finding,) = (f for f in doctor.examine(doctor.all_checks()) if f.area == "layers")
    assert (finding.verdict, str(overlay) in finding.text) == ("warning", True)


def test_elsewhere_containers_share_layers(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path / "labs"))
    assert snapshotter.snapshotter() == "overlayfs"
