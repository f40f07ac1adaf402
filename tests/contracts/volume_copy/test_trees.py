"""Copies of directory trees between ext4, XFS and btrfs: what is kept, what later rounds do, and what is refused."""

import mmap
import os
import random
import shutil
import socket
import stat
import struct
import threading
from contextlib import closing, suppress

import pytest

from moorings_core.volumes.copier import tree, tree_copy
from moorings_core.volumes.copier.errors import CopyFailed, CopyInterrupted, TargetFull
from moorings_core.volumes.copier.rounds import Copy
from moorings_core.volumes.copier.target import LocalTarget
from moorings_testing.small_disk import small_disk
from tests.support.loop_filesystems import described, filesystem

MIB = 1 << 20
ALL = ["ext4", "xfs", "btrfs"]
ACL = struct.pack("<I", 2) + b"".join(
    struct.pack("<HHi", *entry) for entry in ((1, 7, -1), (2, 5, 1234), (4, 5, -1), (0x10, 5, -1), (0x20, 0, -1))
)
"""user::rwx,user:1234:r-x,group::r-x,mask::r-x,other::--- as linux/posix_acl_xattr.h has it"""
CAPABILITY = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)


def fill(root):
    (root / "a/b").mkdir(parents=True)
    (root / "a/b/plain").write_text("before the default ACL")
    os.setxattr(root / "a/b", "system.posix_acl_default", ACL)
    (root / "a/b/inherits").write_text("after it")
    (root / "program").write_bytes(os.urandom(3 * MIB + 17))
    os.chown(root / "program", 1000, 2000)
    os.chmod(root / "program", 0o6755)
    os.setxattr(root / "program", "security.capability", CAPABILITY)
    os.setxattr(root / "program", "user.note", b"\0\xff")
    os.utime(root / "program", ns=(1_000_000_123, 2_000_000_456))
    os.link(root / "program", root / "a/second name")
    (root / os.fsdecode(b"caf\xe9\n")).touch()
    (root / "outside").symlink_to("/etc/passwd")
    os.lchown(root / "outside", 7, 8)
    os.mkfifo(root / "pipe", 0o640)
    os.mknod(root / "null", stat.S_IFCHR | 0o600, os.makedev(1, 3))
    with (root / "sparse").open("wb") as file:
        file.seek(1 << 33)
        file.write(b"far")
        file.truncate(1 << 34)
    os.chown(root, 5, 6)
    os.chmod(root, 0o2770)


@pytest.mark.parametrize(("source", "target"), [("ext4", "xfs"), ("xfs", "btrfs"), ("btrfs", "ext4")], indirect=True)
def test_a_copy_has_owners_modes_times_acls_xattrs_links_and_holes_and_names_the_sockets_that_it_leaves_out(source, target, copy):
    fill(source)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"/proc/self/fd/{(directory := os.open(source, os.O_PATH))}/db.sock")
        os.close(directory)

    progress = copy.round(str(source), is_final=True)

    assert progress.sockets == ["'/db.sock'"]
    assert not (target / "db.sock").exists()
    assert (target / "program").stat().st_atime_ns == (source / "program").stat().st_atime_ns == 1_000_000_123
    sparse = (target / "sparse").stat()
    assert (sparse.st_size, sparse.st_blocks < 1024) == (1 << 34, True)
    for root in (source, target):
        with (root / "sparse").open("r+b") as file:
            assert os.pread(file.fileno(), 4, 1 << 33) == b"far\0"
            file.truncate(0)
        os.utime(root / "sparse", (0, 0))
    assert described(target) == described(source)


def change(root, rng):
    """Do one thing that programs do to their files."""
    paths = sorted(path for path in root.rglob("*") if "lost+found" not in path.parts)
    directories, files = [root, *(p for p in paths if p.is_dir())], [p for p in paths if p.is_file() and not p.is_symlink()]
    new, size = rng.choice(directories) / rng.choice("abcde"), rng.choice([1, 5000, MIB, 3 * MIB])
    with suppress(OSError):
        match rng.choice(
            ["file", "file", "directory", "symlink", *["write", "write", "cut", "link", "move", "remove", "mode"] * bool(files)]
        ):
            case "file":
                new.write_bytes(rng.randbytes(size))
            case "directory":
                new.mkdir()
            case "symlink":
                new.symlink_to(f"nowhere/{size}")
            case "write":
                with rng.choice(files).open("r+b") as file:
                    os.pwrite(file.fileno(), rng.randbytes(rng.choice([1, 70000])), rng.randrange(4 * MIB))
            case "cut":
                os.truncate(rng.choice(files), rng.randrange(5 * MIB))
            case "link":
                os.link(rng.choice(files), new)
            case "move":
                rng.choice(paths).rename(new)
            case "remove":
                shutil.rmtree(path) if (path := rng.choice(paths)).is_dir() else path.unlink()
            case "mode":
                rng.choice(files).chmod(rng.randrange(0o7777))


@pytest.mark.parametrize("source", ALL, indirect=True)
@pytest.mark.slow
def test_after_any_changes_a_round_or_a_new_process_makes_the_target_equal(source, target, monkeypatch):
    monkeypatch.setattr(tree_copy, "SETTLED_NANOSECONDS", 20_000_000)  # so that files count as unchanged within this test
    rng = random.Random(19)
    for _ in range(4):
        with closing(Copy(LocalTarget(str(target)))) as copy:
            for _ in range(8):
                for _ in range(8):
                    change(source, rng)
                copy.round(str(source), is_final=True)
                assert described(target) == described(source)


@pytest.mark.parametrize("source", ALL, indirect=True)
def test_rounds_beside_a_writer_that_changes_anything_end_in_an_equal_copy(source, target, copy):
    stop, rng = threading.Event(), random.Random(7)

    def write():
        while not stop.is_set():
            change(source, rng)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        written = sum(copy.round(str(source)).written for _ in range(8))
    finally:
        stop.set()
        writer.join()
    copy.round(str(source), is_final=True)
    assert written
    assert described(target) == described(source)


@pytest.mark.parametrize("source", ALL, indirect=True)
@pytest.mark.parametrize("way", ["buffered", "direct", "mapped"])
@pytest.mark.slow
def test_of_a_large_file_only_the_changed_blocks_are_read_and_written(source, target, copy, way):
    (source / "table").write_bytes(os.urandom(64 * MIB))
    descriptor = os.open(source / "table", os.O_RDWR | (os.O_DIRECT if way == "direct" else 0))
    with mmap.mmap(descriptor, 0) as mapped, mmap.mmap(-1, 4096) as page:
        assert copy.round(str(source)).is_tracked
        for offset in (0, 17 * MIB + 8192, 64 * MIB - 4096):
            page[:] = os.urandom(4096)
            if way == "mapped":
                mapped[offset : offset + 4096] = page[:]
            else:
                os.pwrite(descriptor, page, offset)
        before = bytes_read()
        progress = copy.round(str(source), is_final=True, reads_all=False)
        read = bytes_read() - before
    os.close(descriptor)
    most = 6 * MIB if way == "mapped" else MIB  # a mapping makes whole folios dirty
    assert 3 * 4096 <= progress.written <= most
    assert read <= 3 * most
    assert described(target) == described(source)


def bytes_read():
    with open("/proc/self/io") as counters:
        return int(counters.readline().split()[1])


def test_a_write_through_a_mapping_that_was_dirty_during_a_round_is_copied(source, target, copy, monkeypatch):
    (source / "small").write_bytes(bytes(4096))
    scan = tree.Tree.scan
    with (source / "small").open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:

        def dirty_then_scan(self):
            mapped[:1] = b"1"
            return scan(self)

        with monkeypatch.context() as patched:
            patched.setattr(tree.Tree, "scan", dirty_then_scan)
            copy.round(str(source))
        mapped[:1] = b"2"
    copy.round(str(source), is_final=True)
    assert (target / "small").read_bytes()[:1] == b"2"


@pytest.mark.parametrize(("fs_type", "options"), [("ext4", "data=journal"), ("btrfs", "nodatacow")])
def test_where_blocks_can_not_be_tracked_a_file_is_compared_by_checksums(tmp_path, target, fs_type, options):
    with filesystem(tmp_path / "plain", fs_type, options=options) as source, closing(Copy(LocalTarget(str(target)))) as copy:
        (source / "table").write_bytes(os.urandom(8 * MIB))
        assert not copy.round(str(source)).is_tracked
        with (source / "table").open("r+b") as file:
            file.write(b"new")
        assert copy.round(str(source), is_final=True).written == MIB
        assert described(target) == described(source)


def test_a_renamed_file_a_second_source_and_a_new_process_write_nothing_again(tmp_path, source, target):
    (source / "log").write_bytes(os.urandom(8 * MIB))
    shutil.copytree(source, tmp_path / "snapshot")
    with closing(Copy(LocalTarget(str(target)))) as copy:
        assert copy.round(str(tmp_path / "snapshot")).written == 8 * MIB
        assert copy.round(str(source)).written == 0
        (source / "log").rename(source / "log.1")
        (source / "log").write_text("new")
        assert copy.round(str(source)).written == 3
    with closing(Copy(LocalTarget(str(target)))) as copy:
        assert copy.round(str(source), is_final=True).written == 0
    assert described(target) == described(source)


def test_a_directory_that_becomes_a_link_leads_nowhere_outside_of_the_volume(tmp_path, source, target, copy, monkeypatch):
    for directory, text in ((source / "d", "own"), (tmp_path / "host", "secret")):
        directory.mkdir()
        (directory / "file").write_text(text)
    scan = tree.Tree.scan

    def scan_then_exchange(self):
        found = scan(self)
        if "./d/file" in found:
            shutil.rmtree(source / "d")
            (source / "d").symlink_to(tmp_path / "host")
        return found

    monkeypatch.setattr(tree.Tree, "scan", scan_then_exchange)
    copy.round(str(source))
    assert (target / "d/file").read_text() == ""
    copy.round(str(source), is_final=True)
    assert described(target) == described(source)


def test_other_data_than_was_written_is_found_by_its_checksum(source, target):
    class Forgetful(LocalTarget):
        def write(self, path, start, checksum, data):
            super().write(path, start, checksum, bytes(len(data)) if start == MIB else data)

    (source / "table").write_bytes(os.urandom(3 * MIB))
    with closing(Copy(Forgetful(str(target)))) as copy, pytest.raises(CopyFailed, match=f"checksum mismatch.*'/table' at byte {MIB}"):
        copy.round(str(source))


def test_a_target_that_is_too_small_is_refused_before_anything_is_written_and_one_that_fills_is_named(tmp_path, source):
    (source / "table").write_bytes(os.urandom(6 * MIB))
    with small_disk(tmp_path / "tiny", "4m") as disk, closing(Copy(LocalTarget(str(disk.path)))) as copy:
        with pytest.raises(TargetFull, match="6,291,456 bytes of data, but the new volume has room for only 4,194,304"):
            copy.round(str(source))
        assert not list(disk.path.iterdir())
    with small_disk(tmp_path / "small", "8m") as disk, closing(Copy(LocalTarget(str(disk.path)))) as copy:
        copy.round(str(source))
        (source / "more").write_bytes(os.urandom(6 * MIB))
        with pytest.raises(TargetFull, match="'/more' on the new volume: No space left on device"):
            copy.round(str(source))


def test_more_files_than_the_limit_are_refused(source, copy, monkeypatch):
    monkeypatch.setattr(tree, "MAX_MOVED_FILES", 5)
    for number in range(6):
        (source / str(number)).touch()
    with pytest.raises(CopyFailed, match="more than 5 files"):
        copy.round(str(source))


def test_a_source_that_was_unmounted_does_not_empty_the_target(tmp_path, target, copy):
    with small_disk(tmp_path / "gone", "4m") as disk:
        (disk.path / "file").write_text("kept")
        root = tree.root_of(str(disk.path))
        copy.round(str(disk.path), root)
    with pytest.raises(CopyInterrupted, match="unmounted"):
        copy.round(str(disk.path), root, is_final=True)
    assert (target / "file").read_text() == "kept"
