"""Leak check of loop devices: those of files on a lab's pool belong to the lab, although the kernel reports another path."""

import subprocess

import pytest

from moorings_core.kernel import loop_devices, mounts
from moorings_labs import layout
from moorings_labs.host import leak_check
from moorings_labs.layout import Layout


@pytest.fixture
def pool(tmp_path, monkeypatch):
    """A file system in a file of lab "demo", mounted, with a file that is a loop device, too; both devices."""
    monkeypatch.setenv(layout.ROOT, str(tmp_path / "labs"))
    image, place = Layout("demo", 1).node_root("node-1") / "pool.img", tmp_path / "mounted"
    image.parent.mkdir(parents=True)
    place.mkdir()
    with image.open("wb") as file:
        file.truncate(32 << 20)
    subprocess.run(["mkfs.ext4", "-q", str(image)], check=True)
    below = loop_devices.attach(image)
    mounts.mount(below.path, place, "ext4")
    volume = place / "volume"
    volume.write_bytes(bytes(1 << 20))
    above = loop_devices.attach(volume)
    yield below, above
    loop_devices.detach(above.backing)
    mounts.unmount(place)
    loop_devices.detach(below.backing)


def test_both_are_found_as_the_lab_s(pool):
    found = {r.name.split()[0]: r.lab for r in leak_check.read() if r.kind == "loop"}
    own = Layout("demo", 1).id
    assert [found[loop.path.removeprefix("/dev/")] for loop in pool] == [own, own]
