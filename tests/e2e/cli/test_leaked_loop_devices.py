"""Leak check of loop devices: those of files on a lab's pool belong to the lab, although the kernel reports another path."""

import subprocess
import sys
from uuid import uuid4

import pytest

from moorings_core.kernel import loop_devices, mounts
from moorings_labs import layout
from moorings_labs.host import leak_check
from moorings_labs.layout import Layout
from moorings_labs.node import node_processes, root_plan

ATTACH = "import sys; from moorings_core.kernel import loop_devices; print(loop_devices.attach(sys.argv[1]).path)"
ON_AN_OVERLAY = """
mount -t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=work root
truncate -s 1M root/volume
"$0" -c "$1" root/volume
"""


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


def test_the_device_of_a_deleted_volume_is_a_leftover_although_its_path_names_no_lab(tmp_path):
    volume = tmp_path / f"vol-{uuid4().hex}-{uuid4()}"
    volume.write_bytes(bytes(1 << 20))

    def is_left():
        return any(volume.name in r.name for r in leak_check.leftovers(leak_check.read(), leak_check.living()))

    with loop_devices.borrowed(volume):
        assert not is_left()
        volume.unlink()
        assert is_left()


def device_of_a_dead_node(place, node):
    """Attach a file on a node's overlay, in a mount namespace that then ends."""
    layer = root_plan.layers_directory(place.node_root(node)) / "%2F"
    for name in ("lower", "upper", "work", "root"):
        (layer / name).mkdir(parents=True)
    command = ["unshare", "--mount", "sh", "-ec", ON_AN_OVERLAY, sys.executable, ATTACH]
    device = subprocess.run(command, cwd=layer, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    return next(loop for loop in loop_devices.attached("volume") if loop.path == device)


async def test_a_node_that_died_by_itself_loses_its_devices_and_no_other_node_does(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    place = Layout(f"dead{uuid4().hex[:8]}", 1)
    own, other = (device_of_a_dead_node(place, node) for node in ("one", "two"))
    try:
        await node_processes.kill(place, "one")
        assert {own, other} & set(loop_devices.attached("volume")) == {other}
    finally:
        for loop in (own, other):
            loop_devices.detach(loop.backing, "volume")
