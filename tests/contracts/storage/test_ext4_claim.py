"""The check before a mount of ext4 leaves the device free, and leaves a mounted one alone."""

import os
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from moorings_core.base import programs
from moorings_core.kernel import block_devices, ext4, loop_devices, mounts
from moorings_csi import mkfs

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root: it attaches a loop device")


@pytest.fixture
def device(tmp_path):
    file = tmp_path / "volume"
    file.touch()
    os.truncate(file, 16 << 20)
    mkfs.make("ext4", file)
    with loop_devices.borrowed(file) as loop:
        yield Path(loop.path)


@contextmanager
def mounted(device, target):
    target.mkdir()
    mounts.mount(device, target, "ext4", ext4.prepare_mount(device, []))
    try:
        yield target
    finally:
        mounts.unmount(target)


@pytest.mark.parametrize("request_of_debugfs", ["ssv state 1", "ssv state 0"], ids=["clean", "not clean"])
def test_it_mounts_while_a_starting_program_has_copies_of_the_descriptors(device, tmp_path, monkeypatch, request_of_debugfs):
    programs.run([programs.find("debugfs"), "-w", "-R", request_of_debugfs, str(device)], timeout=60)
    opened = ext4.opened
    with ExitStack() as copies:

        @contextmanager
        def opened_and_copied(*arguments):
            with opened(*arguments) as descriptor:
                copies.callback(os.close, os.dup(descriptor))
                yield descriptor

        monkeypatch.setattr(ext4, "opened", opened_and_copied)
        with mounted(device, tmp_path / "target") as target:
            assert (target / "lost+found").is_dir()


def test_a_mounted_file_system_is_not_checked_and_mounts_again(device, tmp_path):
    assert not block_devices.is_claimed(device)
    with mounted(device, tmp_path / "first") as first:
        assert block_devices.is_claimed(device)
        (first / "name").write_text("first")
        with mounted(device, tmp_path / "second") as second:
            assert (second / "name").read_text() == "first"


def test_a_device_that_cannot_be_opened_does_not_count_as_free(tmp_path):
    with pytest.raises(OSError, match=r"can't tell whether .*gone is in use"):
        block_devices.is_claimed(tmp_path / "gone")
