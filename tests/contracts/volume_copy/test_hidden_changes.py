"""The final round finds changes that time stamps, the page cache or the block trace hide. diff(1) and find(1) are the judges."""

import os
import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

import pytest

from moorings_core.volumes.copier import tree, tree_copy
from moorings_core.volumes.copier.errors import CopyFailed
from moorings_core.volumes.copier.rounds import Copy
from moorings_core.volumes.copier.target import LocalTarget

from .writers import MIB, RandomWriter, create_files, slow_writes

BOTH_MODES = pytest.mark.parametrize("options", [{}, {"reads_all": False}], ids=["default", "tracking"])
SEED = int(os.environ.get("MOORINGS_TEST_OFFSET", "0"))


def assert_equal_on_disk(source, target):
    listings = []
    for root in (source, target):
        subprocess.run(["sync", "-f", root], check=True)
        for path in filter(os.path.isfile, root.rglob("*")):
            with path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        listings.append(sorted(subprocess.check_output(["find", root, "-printf", r"%P %y %U:%G %m %T@\n"], text=True).splitlines()))
    difference = subprocess.run(["diff", "-rq", source, target], capture_output=True, text=True, check=False)
    assert (difference.stdout, difference.returncode) == ("", 0)
    assert listings[0] == listings[1]


@pytest.mark.slow
@BOTH_MODES
@pytest.mark.parametrize(("source", "target"), [("ext4", "xfs"), ("xfs", "btrfs"), ("btrfs", "ext4")], indirect=True)
def test_random_writers_lose_nothing(tmp_path, source, target, copy, options):
    rng = random.Random(SEED)
    payload = tmp_path / "payload"
    payload.write_bytes(rng.randbytes(4 * MIB))
    create_files(source / "slow", rng)
    stop = threading.Event()

    def write(writer):
        while not stop.wait(0.01):
            writer.step()
        writer.step()

    with ExitStack() as stack, ThreadPoolExecutor(len(RandomWriter.KINDS)) as threads:
        writers = [RandomWriter(source / kind, kind, SEED, stack) for kind in RandomWriter.KINDS]
        copy.round(str(source))
        results = threads.map(write, writers)
        try:
            with slow_writes(source, source / "slow", payload, seconds=4) as processes:
                while any(process.poll() is None for process in processes):
                    copy.round(str(source))
            copy.round(str(source))
        finally:
            stop.set()
        list(results)
    copy.round(str(source), is_final=True, **options)
    assert_equal_on_disk(source, target)
    assert (target / "slow/large").read_bytes() == payload.read_bytes()


@pytest.fixture
def aged_files(monkeypatch):
    """Every file looks as if it had last changed long ago, as after the clock was stepped forward."""
    monkeypatch.setattr(tree_copy, "SETTLED_NANOSECONDS", -(10**12))


@BOTH_MODES
def test_a_write_that_changes_no_time_stamp_is_copied(source, target, copy, aged_files, monkeypatch, options):
    entry_of = tree.entry_of
    (source / "file").write_bytes(b"old")
    stale = os.stat(source / "file")
    copy.round(str(source))
    (source / "file").write_bytes(b"new")
    fstat = os.fstat
    monkeypatch.setattr(tree, "entry_of", lambda status, *link: entry_of(stale if os.path.samestat(status, stale) else status, *link))
    monkeypatch.setattr(os, "fstat", lambda descriptor: stale if os.path.samestat(fstat(descriptor), stale) else fstat(descriptor))
    copy.round(str(source), is_final=True, **options)
    assert (target / "file").read_bytes() == b"new"


def test_a_directory_that_takes_the_path_of_another_keeps_its_owner_and_mode(source, target, copy, aged_files):
    for name, owner, mode in (("current", 0, 0o755), ("next", 999, 0o700)):
        (source / name / "private").mkdir(parents=True, mode=mode)
        os.chown(source / name / "private", owner, owner)
    copy.round(str(source))
    (source / "current").rename(source / "old")
    (source / "next").rename(source / "current")
    copy.round(str(source))
    assert_equal_on_disk(source, target)


def test_the_final_round_does_not_rewrite_what_earlier_rounds_have_patched(source, target, copy):
    (source / "table").write_bytes(os.urandom(4 * MIB))
    copy.round(str(source))
    with (source / "table").open("r+b") as file:
        os.pwrite(file.fileno(), b"new", MIB + 5)
    assert 0 < copy.round(str(source)).written < MIB
    assert copy.round(str(source), is_final=True).written == 0
    assert_equal_on_disk(source, target)


@pytest.mark.parametrize("name", ["file", "new"])
def test_a_writer_that_was_not_stopped_fails_the_final_round(source, target, name):
    class WritesLate(LocalTarget):
        def set_attributes(self, path, *attributes):
            super().set_attributes(path, *attributes)
            if path == ".":
                (source / name).write_text("after it was copied")

    (source / "file").write_text("old")
    with closing(Copy(WritesLate(str(target)))) as copy, pytest.raises(CopyFailed, match=f"'/{name}' changed after its pods"):
        copy.round(str(source), is_final=True)


def test_a_file_system_without_direct_io_is_copied(tmp_path, target, copy):
    memory = tmp_path / "ramfs"
    memory.mkdir()
    subprocess.run(["mount", "-t", "ramfs", "none", memory], check=True)
    try:
        (memory / "file").write_bytes(os.urandom(MIB + 17))
        copy.round(str(memory), is_final=True)
        assert_equal_on_disk(memory, target)
    finally:
        subprocess.run(["umount", memory], check=True)
