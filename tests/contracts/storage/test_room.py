"""The room that the backends declare is that of real file systems, and a new one is empty."""

import os
import subprocess
from contextlib import contextmanager

import pytest

from moorings_core.kernel import filesystems, mounts
from moorings_core.volumes.copier.errors import TargetFull
from moorings_core.volumes.copier.measuring import contents_of
from moorings_core.volumes.copier.target import LocalTarget
from moorings_csi import mkfs, room

SIZES = {"ext4": (4, 8, 32, 127, 128, 256, 511, 512, 1024, 10240), "xfs": (300, 512, 1024, 10240), "btrfs": (110, 256, 1024, 2048, 4096)}


@contextmanager
def mounted(directory, fs_type, mebibytes):
    image, root = directory / "image", directory / "root"
    root.mkdir()
    image.touch()
    os.truncate(image, mebibytes << 20)
    mkfs.make(fs_type, image)
    subprocess.run(["mount", "-o", "loop", image, root], check=True)
    try:
        yield root
    finally:
        mounts.unmount(root)


def available(root):
    filesystems.sync(root)
    space = os.statvfs(root)
    return space.f_bavail * space.f_frsize


@pytest.mark.parametrize(("fs_type", "mebibytes"), [(fs_type, size) for fs_type, sizes in SIZES.items() for size in sizes])
def test_the_declared_room_is_within_a_percent_of_the_real_one(tmp_path, fs_type, mebibytes):
    declared = room.of_file_system(fs_type, mebibytes << 20)
    with mounted(tmp_path, fs_type, mebibytes) as root:
        assert declared.size == pytest.approx(available(root), rel=0.01)
        assert (declared.inodes or 0) == pytest.approx(os.statvfs(root).f_ffree, rel=0.01)


@pytest.mark.parametrize("fs_type", ["ext4", "xfs"])
def test_small_files_holes_and_links_take_what_was_computed(tmp_path, fs_type):
    with mounted(tmp_path, fs_type, 512) as root:
        before = available(root)
        for number in range(3000):
            (root / str(number // 20)).mkdir(exist_ok=True)
            (root / str(number // 20) / f"file-{number}").write_bytes(b"x" * (number * 3))
        (root / "large").write_bytes(bytes(8 << 20))
        os.link(root / "large", root / "link")
        os.truncate(root / "link", 400 << 20)
        taken = before - available(root)
        assert room.of_file_system(fs_type, 512 << 20).needed(contents_of(str(root))) == pytest.approx(taken, rel=0.03)


def test_a_copy_that_runs_out_of_inodes_says_so(tmp_path):
    with mounted(tmp_path, "ext4", 4) as root:
        target = LocalTarget(str(root))
        try:
            with pytest.raises(TargetFull, match="no more inodes: it can hold only 1,024 files"):
                [target.make(f"./{number}", 0o010000, 0, "") for number in range(1024)]
        finally:
            target.close()
