"""Copies of block devices, and the trace of their writes."""

import mmap
import os
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from moorings_core.kernel import block_trace
from moorings_core.kernel.block_trace import WriteTrace
from moorings_core.volumes.copier.errors import TargetFull, TargetUnfit
from moorings_core.volumes.copier.ranges import merged
from moorings_core.volumes.copier.rounds import Copy
from moorings_core.volumes.copier.target import LocalTarget
from tests.support.loop_filesystems import loop_device

MIB = 1 << 20


@pytest.fixture
def device(tmp_path):
    with loop_device(tmp_path / "old.img", 32) as path:
        yield path


def write(device, offset, data):
    descriptor = os.open(device, os.O_WRONLY | os.O_DIRECT)
    with mmap.mmap(-1, len(data)) as aligned:
        aligned[:] = data
        os.pwrite(descriptor, aligned, offset)
    os.close(descriptor)


def test_a_device_is_copied_over_old_content_and_then_by_its_writes_and_discards(tmp_path, device):
    write(device, 0, os.urandom(4 * MIB))
    with loop_device(tmp_path / "new.img", 48) as new, closing(Copy(LocalTarget(new))) as copy:
        write(new, 20 * MIB, b"\xff" * MIB)
        assert copy.round(device).written == 5 * MIB, "what is zero on both stays thin"
        write(device, 9 * MIB, os.urandom(4096))
        subprocess.run(["blkdiscard", "--force", "--offset", str(MIB), "--length", "8192", device], check=True, capture_output=True)
        assert copy.round(device, is_final=True, reads_all=False).written == 4096 + 8192
        assert Path(new).read_bytes()[: 32 * MIB] == Path(device).read_bytes()


def test_a_write_that_bypasses_the_trace_and_the_page_cache_is_copied(tmp_path, device):
    with loop_device(tmp_path / "new.img", 32) as new, closing(Copy(LocalTarget(new))) as copy, open(device, "rb") as cached:
        copy.round(device)
        cached.read(MIB)
        with (tmp_path / "old.img").open("r+b") as backing:
            backing.write(b"behind the device")
        copy.round(device, is_final=True)
        subprocess.run(["cmp", tmp_path / "old.img", tmp_path / "new.img"], check=True)


@pytest.mark.parametrize(("old_size", "new_size"), [(512, 4096), (4096, 512)])
def test_another_sector_size_is_refused_before_any_write_unless_it_is_allowed(tmp_path, device, old_size, new_size):
    write(device, 0, b"x" * 4096)
    with loop_device(tmp_path / "new.img", 32) as new:
        for path, size in ((device, old_size), (new, new_size)):
            subprocess.run(["losetup", "--sector-size", str(size), path], check=True)
        with closing(Copy(LocalTarget(new))) as copy, pytest.raises(TargetUnfit, match=f"{old_size} bytes and the new one of {new_size}"):
            copy.round(device)
        assert b"x" not in Path(new).read_bytes()
        with closing(Copy(LocalTarget(new), any_sector_size=True)) as copy:
            copy.round(device, is_final=True)
        subprocess.run(["cmp", device, new], check=True)


def test_a_smaller_device_is_refused(tmp_path, device):
    with loop_device(tmp_path / "new.img", 16) as new, closing(Copy(LocalTarget(new))) as copy, pytest.raises(TargetFull):
        copy.round(device)


def test_a_trace_that_has_missed_writes_says_so_and_works_again(device, monkeypatch):
    monkeypatch.setattr(block_trace, "RING_BYTES", 4096)
    monkeypatch.setattr(block_trace, "DRAIN_SECONDS", 3600)
    with closing(WriteTrace(os.stat(device).st_rdev)) as trace:
        for number in range(64 * os.cpu_count()):
            write(device, number * 4096, bytes(4096))
        assert trace.take() is None
        write(device, MIB, bytes(8192))
        assert merged(trace.take()) == [(MIB, MIB + 8192)]
