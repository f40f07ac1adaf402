"""Repositories that have lost data, parts of backups, and backups of release 0.3."""

import os
import subprocess
from pathlib import Path

import pytest

from tests.upgrades.release import ROOT

from .test_jobs import MIB, by_hand, describe

pytestmark = [pytest.mark.full_setup, pytest.mark.timeout(300), pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
ODD_NAME = os.fsdecode(b'caf\xe9 \xc3\xa9\n"$HOME*[ ')


def largest_pack(jobs):
    return max(Path(jobs.repository["url"], "data").glob("*/*"), key=os.path.getsize)


def corrupt(pack):
    with pack.open("r+b") as file:
        file.seek(pack.stat().st_size // 2)
        file.write(bytes(100))


def states(jobs, prefix="", **options):
    result = jobs.run("request", None, delete=[], prefix=prefix, **options)
    assert result.get("done"), result
    return [each["state"] for each in result["backups"]]


def test_lost_data_is_stored_again_which_also_heals_older_backups(jobs, source, target):
    (source / "file").write_bytes(os.urandom(MIB))
    first = jobs.back_up(source)
    largest_pack(jobs).unlink()
    jobs.back_up(source)
    assert states(jobs) == ["ok", "ok"]
    assert jobs.restore(first, target).get("done")
    assert describe(target) == describe(source)


def test_what_is_readable_is_restored_before_and_after_the_damage_is_found(jobs, source, target):
    (source / ODD_NAME).write_bytes(os.urandom(4 * MIB))
    os.link(source / ODD_NAME, source / "link")
    (source / "intact").write_text("text")
    backup = jobs.back_up(source)
    corrupt(largest_pack(jobs))

    def salvage():
        result = jobs.restore(backup, target, salvage=True, is_retry=True)
        assert result.get("lost"), result
        assert sorted(os.listdir(target)) == ["intact", "moorings-lost-files.txt"]
        assert (target / "intact").read_text() == "text"
        assert os.fsencode(ODD_NAME) in (target / "moorings-lost-files.txt").read_bytes()

    salvage()
    assert states(jobs, backup["id"], verify_percent=100) == ["damaged"]
    assert "--salvage" in jobs.restore(backup, target, is_retry=True)["error"]
    salvage()


def test_a_sample_finds_a_backup_that_does_not_come_back(jobs, source):
    (source / "file").write_bytes(os.urandom(MIB))
    jobs.back_up(source)
    corrupt(largest_pack(jobs))
    assert jobs.run("backup", source, **jobs.backup_options(source), sample_percent=1, checks=False)["reason"] == "SampleDiffers"
    healed = jobs.run("backup", source, **jobs.backup_options(source), sample_percent=100)
    assert (healed.get("comparedFiles"), healed.get("damaged")) == (1, 0), healed


def test_a_path_is_no_pattern(jobs, source, target):
    (source / "sub").mkdir()
    for name in ("sub/a*", "sub/ab", "other"):
        (source / name).write_text(name)
    backup = jobs.back_up(source)
    assert jobs.restore(backup, target, paths=["sub/a*"]).get("done")
    assert [path.read_text() for path in target.rglob("*") if path.is_file()] == ["sub/a*"]
    assert jobs.restore(backup, target, paths=["o*"], is_retry=True)["reason"] == "PathNotFound"


def test_a_backup_of_release_0_3_is_restored_and_outlives_retention(jobs, source, target, tmp_path):
    archive = subprocess.run(["git", "archive", "700cb9c1", "core"], cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip("needs the repository's history")
    subprocess.run(["tar", "-x", "-C", tmp_path], input=archive.stdout, check=True)
    (source / "file").write_bytes(os.urandom(MIB))
    schedule = {"keep": {"last": 1}, "schedule-uid": "a"}
    current, released = jobs.environment, jobs.environment | {"PYTHONPATH": str(tmp_path / "core")}
    jobs.environment = released
    old = jobs.back_up(source, **schedule)
    assert "state" not in old

    jobs.environment = current
    by_hand(jobs, "backup", "--tag", "moorings-cluster", str(source))
    new = jobs.back_up(source, **schedule, seal="s", **{"claim-uid": "1"})
    assert states(jobs) == ["ok", "incomplete"]
    assert jobs.run("seal", None, name="s", members=[new["id"]], keep={"last": 1})["former"] == {"count": 1, "newest": old["id"]}
    assert jobs.restore(old, target).get("done")
    assert describe(target) == describe(source)
    assert jobs.ids() == [old["id"], new["id"]]


def test_a_truncated_file_is_found_without_reading_data(jobs, source):
    (source / "file").write_bytes(os.urandom(MIB))
    jobs.back_up(source)
    pack = largest_pack(jobs)
    os.truncate(pack, MIB // 2)
    assert states(jobs, verify_percent=0) == ["damaged"]
