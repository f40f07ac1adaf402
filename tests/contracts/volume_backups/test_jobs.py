"""What a backup keeps, what it costs, how it fails, and what restic can't reach."""

import json
import os
import random
import shutil
import stat
import struct
import subprocess
import time
from contextlib import contextmanager, nullcontext
from pathlib import Path

import pytest

from moorings_core.base import patience
from moorings_core.kernel import mounts
from moorings_core.volumes.copier.backups import restic
from moorings_core.volumes.copier.backups.session import PRUNE_LOCK_SECONDS
from tests.support.loop_filesystems import loop_device

pytestmark = [pytest.mark.full_setup, pytest.mark.timeout(300), pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
MIB = 1 << 20
ACL = struct.pack("<I", 2) + b"".join(
    struct.pack("<HHi", *entry) for entry in ((1, 7, -1), (2, 4, 1234), (4, 0, -1), (0x10, 4, -1), (0x20, 0, -1))
)
NET_RAW = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)


def describe(root):
    """Return everything that a restore promises, by path."""
    files = {}
    for path in (root, *root.rglob("*")):
        status = path.lstat()
        attributes = {name: os.getxattr(path, name, follow_symlinks=False) for name in os.listxattr(path, follow_symlinks=False)}
        content = os.readlink(path) if path.is_symlink() else hash(path.read_bytes()) if path.is_file() else status.st_rdev
        files[path.relative_to(root)] = (status.st_mode, status.st_uid, status.st_gid, status.st_mtime_ns, attributes, content)
    return files


@contextmanager
def small_disk(path, size):
    path.mkdir(exist_ok=True)
    mounts.mount("small", path, "tmpfs", [f"size={size}"])
    try:
        yield path
    finally:
        mounts.unmount(path)


def by_hand(jobs, *words):
    command = [restic.find(), "--no-cache", "--repo", jobs.repository["url"], *words]
    return subprocess.run(command, env={"RESTIC_PASSWORD": "secret"}, check=True, capture_output=True, text=True).stdout


def test_attributes_links_and_holes_come_back(jobs, source, target):
    (source / "shared").mkdir()
    (source / "shared/before the ACL").write_text("has none")
    os.setxattr(source / "shared", "system.posix_acl_default", ACL)
    file = source / os.fsdecode(b"caf\xe9\n*[")
    file.write_text("text")
    os.chown(file, 999, 100_000)
    os.setxattr(file, "system.posix_acl_access", ACL)
    os.setxattr(file, "user.binary", b"\0\xff")
    os.utime(file, ns=(1, 1_234_567_891_234_567_891))
    os.link(file, source / "shared/second name")
    os.symlink(b"/nowhere/\xff", os.fsencode(source / "link"))
    os.mkfifo(source / "pipe")
    with (source / "sparse").open("wb") as sparse:
        for island in range(8):
            sparse.seek(island * 5 * MIB + 12345)
            sparse.write(random.Random(island).randbytes(5000))
    os.chown(source, 5, 6)
    source.chmod(0o2770)

    assert jobs.restore(jobs.back_up(source), target).get("done")

    assert describe(target) == describe(source)
    assert (target / "shared/second name").samefile(target / file.name)
    assert (target / "sparse").stat().st_blocks * 512 < MIB


def test_privileges_come_back_only_on_request(jobs, source, target, tmp_path):
    os.mknod(source / "null", stat.S_IFCHR | 0o666, os.makedev(1, 3))
    (source / "shell").write_text("#!")
    (source / "shell").chmod(0o6755)
    os.setxattr(source / "shell", "security.capability", NET_RAW)
    os.setxattr(source / "shell", "trusted.note", b"1")
    backup = jobs.back_up(source)

    assert "1 devices, and the setuid or setgid bit of 1 files" in jobs.restore(backup, target)["warning"]
    assert (os.listdir(target), (target / "shell").stat().st_mode & 0o7777, os.listxattr(target / "shell")) == (["shell"], 0o755, [])

    assert jobs.restore(backup, target)["reason"] == "ClaimExists"
    assert jobs.restore(backup, target, is_retry=True, privileged=True).get("done")
    assert describe(target) == describe(source)


def test_a_backup_that_names_paths_of_the_node_writes_nothing_there(jobs, source, target, tmp_path):
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "file").write_text("from the backup")
    jobs.back_up(source)
    by_hand(jobs, "backup", "--tag", "moorings-volume=1,claim=\x1b[2J,access=All", str(outside))
    (outside / "file").write_text("the node's")
    crafted = jobs.run("request", None, delete=[], prefix="")["backups"][-1]
    assert (crafted["claim"], crafted["accessModes"]) == ("", [])

    assert jobs.restore(crafted, target)["reason"] == "RestoreFailed"
    assert ((outside / "file").read_text(), os.listdir(target)) == ("the node's", [])


@pytest.mark.parametrize("mode", ["Filesystem", "Block"])
def test_a_second_backup_after_a_change_of_one_percent_stores_under_three(jobs, source, mode):
    size, file, generator = 1024 * MIB, source / "file", random.Random(1)
    file.touch()
    with loop_device(file, size // MIB) if mode == "Block" else nullcontext(file) as path:
        with open(path, "r+b") as writer:
            writer.writelines(generator.randbytes(MIB) for _ in range(size // MIB))
        volume = path if mode == "Block" else source
        jobs.back_up(volume)
        first = jobs.stored_bytes()
        with open(path, "r+b") as writer:
            writer.seek(size // 3)
            writer.write(generator.randbytes(size // 100))
        jobs.back_up(volume)
    added = jobs.stored_bytes() - first
    shutil.rmtree(source)
    shutil.rmtree(jobs.repository["url"])
    print(f"{mode}: the second backup stores {added / size:.2%}")
    assert 0.01 < added / size < 0.03


def test_a_block_volume_is_restored_over_old_content_and_stays_thin(jobs, tmp_path):
    data = bytes(4 * MIB) + os.urandom(MIB + 512) + bytes(3 * MIB - 512)
    with loop_device(tmp_path / "old", 8) as old, loop_device(tmp_path / "new", 8) as new:
        for device, content in ((old, data), (new, b"x" * MIB)):
            with open(device, "r+b") as writer:
                writer.write(content)
        backup = jobs.back_up(old)
        subprocess.run(["losetup", "--sector-size", "4096", new], check=True)
        assert "--allow-sector-size-change" in jobs.restore(backup, new)["error"]
        assert jobs.restore(backup, new, any_sector_size=True).get("done")
        assert (tmp_path / "new").read_bytes() == data
        assert (tmp_path / "new").stat().st_blocks * 512 < 3 * MIB


def test_retention_leaves_other_schedules_claims_and_manual_backups(jobs, source):
    own = {"keep": {"last": 1}, "schedule-uid": "a"}
    others = [jobs.back_up(source, **tags)["id"] for tags in ({}, own | {"schedule-uid": "b"}, own | {"claim": "other"})]
    jobs.back_up(source, **own)
    newest = jobs.back_up(source, **own, task="once")
    assert jobs.back_up(source, **own, task="once") == newest
    assert jobs.ids() == [*others, newest["id"]]


def test_a_backup_that_retention_cannot_delete_keeps_its_data(jobs, source, target):
    own = {"keep": {"last": 1}, "schedule-uid": "a"}
    (source / "file").write_bytes(content := os.urandom(MIB))
    protected = jobs.back_up(source, **own)
    (source / "file").unlink()
    snapshot = Path(jobs.repository["url"], "snapshots", protected["id"])
    subprocess.run(["chattr", "+i", snapshot], check=True)
    try:
        result = jobs.try_backup(source, **own)
    finally:
        subprocess.run(["chattr", "-i", snapshot], check=True)
    assert jobs.restore(protected, target).get("done")
    assert (target / "file").read_bytes() == content
    assert protected["id"][:8] in result["warning"]

    newest = jobs.back_up(source, **own)
    assert (jobs.ids(), jobs.stored_bytes() < MIB) == ([newest["id"]], True)


def test_files_that_vanish_during_a_backup_do_not_fail_it(jobs, source):
    for number in range(200):  # restic reads the names first, and then a few files at a time
        with (source / f"{number:03}").open("wb") as file:
            file.truncate(1 << 36)
    (source / "stays").write_text("12345")
    with jobs.start("backup", source, jobs.backup_options(source)) as process:
        for message in jobs.messages(process):
            if message.get("progress", {}).get("doneBytes"):
                for path in sorted(source.glob("[0-9]*"), reverse=True):
                    os.truncate(path, 0)
                    path.unlink()
    names = by_hand(jobs, "ls", message["result"]["backups"][0]["id"]).splitlines()
    assert ("/data/000" in names, "/data/199" in names, "/data/stays" in names) == (True, False, True)


def test_full_disks_and_missing_repositories_are_named(jobs, source, target, tmp_path):
    (source / "file").write_bytes(os.urandom(8 * MIB))
    backup = jobs.back_up(source)
    with small_disk(target, "2m"):
        assert jobs.restore(backup, target)["reason"] == "VolumeFull"
    jobs.repository["id"] = "another"
    assert jobs.try_backup(source)["reason"] == "RepositoryReplaced"
    jobs.repository["url"] = str(target)  # as when its file system is not mounted
    assert (jobs.try_backup(source)["reason"], os.listdir(target)) == ("RepositoryNotFound", [])
    del jobs.repository["id"]
    with small_disk(target, "2m"):
        assert jobs.try_backup(source)["reason"] == "RepositoryFull"


def test_the_lock_of_a_killed_job_is_removed(jobs, source):
    jobs.back_up(source)
    with (source / "large").open("wb") as large:
        large.truncate(1 << 40)
    locks = Path(jobs.repository["url"], "locks")
    with jobs.start("backup", source, jobs.backup_options(source)) as process:
        next(message for message in jobs.messages(process) if "totalBytes" in message["progress"])
        (lock,) = locks.iterdir()
        pid = json.loads(by_hand(jobs, "cat", "lock", "--no-lock", lock.name))["pid"]
        process.kill()
    deadline = patience.Deadline(30)
    while Path(f"/proc/{pid}/cwd").exists():
        assert not deadline.has_passed, "restic has outlived the copier"
        time.sleep(0.05)
    (source / "large").unlink()

    jobs.back_up(source, keep={"last": 1}, **{"schedule-uid": "a"})
    assert (list(locks.iterdir()), len(jobs.ids())) == ([], 2)


def test_s3_without_keys_is_refused_before_restic_could_look_for_those_of_the_node(jobs, source):
    jobs.environment |= {"AWS_ACCESS_KEY_ID": "node", "AWS_SECRET_ACCESS_KEY": "node"}
    jobs.repository |= {"url": "s3://bucket/db", "endpoint": "http://127.0.0.1:1"}
    assert jobs.try_backup(source)["reason"] == "SecretInvalid"


def test_an_empty_volume_is_backed_up_and_restored(jobs, source, target):
    source.chmod(0o711)
    assert jobs.restore(jobs.back_up(source), target).get("done")
    assert describe(target) == describe(source)


def test_a_damaged_backup_is_never_reported_as_restored(jobs, source, target):
    (source / "file").write_bytes(os.urandom(MIB))
    backup = jobs.back_up(source)
    pack = max((path for path in Path(jobs.repository["url"], "data").rglob("*") if path.is_file()), key=os.path.getsize)
    with pack.open("r+b") as damaged:
        damaged.seek(1000)
        damaged.write(bytes(100))
    assert jobs.restore(backup, target)["reason"] == "RestoreFailed"


def test_a_restore_starts_again_if_a_prune_has_moved_its_data(jobs, source, target):
    (source / "kept").write_bytes(os.urandom(MIB))
    (source / "dropped").write_bytes(os.urandom(2 * MIB))
    first = jobs.back_up(source)
    (source / "dropped").unlink()
    second = jobs.back_up(source)
    options = {"backup": first["id"], "mode": "Filesystem", "is_retry": False, "privileged": False, "any_sector_size": False}
    with jobs.start("restore", target, options) as process:
        for message in jobs.messages(process):
            if message.get("progress", {}).get("begun"):
                by_hand(jobs, "forget", "--prune", first["id"])
    assert "pruned during the restore" in message["error"]
    assert jobs.restore(first, target, is_retry=True)["reason"] == "BackupNotFound"
    assert jobs.restore(second, target, is_retry=True).get("done")


def test_short_holes_come_back_and_cost_no_capability(jobs, source, target):
    for name, hole in (("short", MIB // 4), ("long", 4 * MIB)):
        with (source / name).open("wb") as sparse:
            for island in range(8):
                sparse.seek(island * hole)
                sparse.write(random.Random(island).randbytes(4096))
        os.setxattr(source / name, "security.capability", NET_RAW)
    (source / "short").write_bytes((source / "short").read_bytes() + random.Random(9).randbytes(9 * MIB))
    os.setxattr(source / "short", "security.capability", NET_RAW)

    assert jobs.restore(jobs.back_up(source), target, privileged=True).get("done")

    assert ((target / "short").stat().st_blocks * 512 < 10 * MIB, describe(target)) == (True, describe(source))


def test_a_device_that_was_not_read_to_its_end_leaves_no_backup(jobs, tmp_path):
    with loop_device(tmp_path / "disk", 1 << 20) as device, jobs.start("backup", device, jobs.backup_options(device)) as process:
        for message in jobs.messages(process):
            if "totalBytes" in message.get("progress", {}):
                os.truncate(tmp_path / "disk", MIB)
                subprocess.run(["losetup", "--set-capacity", device], check=True)
    assert (message["result"].get("reason"), jobs.ids()) == ("VolumeUnreadable", [])


@pytest.mark.long
def test_retention_waits_for_the_longer_backup_of_another_claim(jobs, source):
    own = {"keep": {"last": 1}, "schedule-uid": "a"}
    jobs.back_up(source, **own)
    command = [restic.find(), "--no-cache", "--repo", jobs.repository["url"], "backup", "--stdin"]
    end = time.monotonic() + PRUNE_LOCK_SECONDS + 60
    with (
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, env={"RESTIC_PASSWORD": "secret"}) as other,
        jobs.start("backup", source, jobs.backup_options(source, **own)) as process,
    ):
        for message in jobs.messages(process):
            if "progress" in message and time.monotonic() > end and other.poll() is None:
                other.communicate(b"data")
    assert (time.monotonic() > end, message["result"].get("warning"), len(jobs.ids())) == (True, None, 1)
