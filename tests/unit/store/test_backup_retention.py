"""Which scheduled backups are kept, and that none is deleted or counted unless a new one can be restored."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from tests.support.server_data import make_data

from moorings_core.clusters.store_backups import scheduled_backup
from moorings_core.clusters.store_backups.backup_directory import DirectoryTarget
from moorings_core.clusters.store_backups.backup_retention import backups_of, expired, name_of
from moorings_core.config import load_text
from moorings_core.kubernetes.store.backup import BadBackup
from moorings_core.kubernetes.store.encryption import KeyMissing
from moorings_core.ports.cluster import BackupsConfig

NOW, HOUR = datetime(2027, 1, 1, tzinfo=UTC), timedelta(hours=1)


def named(*hours):
    return [name_of("moorings", "1234abcd", NOW - each * HOUR) for each in hours]


@pytest.mark.parametrize(
    ("ages", "deleted"),
    [((0, 1, 2, 3, 4), (3, 4)), ((1, 9, 11), (11,)), ((50, 60), (60,)), ((-9, -8, -7, 0, 1, 2), ()), ((), ())],
    ids=["by number", "by age", "never the newest", "those of the future do not count", "none"],
)
def test_backups_expire_by_number_and_age(ages, deleted):
    foreign = [
        "notes.txt",
        name_of("moorings-test", "1234abcd", NOW - 99 * HOUR),
        "moorings-20269999T000000Z-1234abcd.backup",
        f"{named(99)[0]}.copy",
    ]
    found = backups_of("moorings", "1234abcd", [*foreign, *named(*ages)], NOW)
    assert expired(found, BackupsConfig("/b", keep=3, max_age=36_000), NOW) == named(*deleted)


@pytest.fixture
def back_up(tmp_path):
    """A function that runs the schedule so many hours after NOW, for a store with one Secret, and returns what is kept."""

    def run(hours):
        scheduled_backup.run(load_text(f"server: {{backups: {{to: '{tmp_path}/b', keep: 1, every: 1H30m}}}}"), tmp_path, NOW + hours * HOUR)
        return DirectoryTarget(tmp_path / "b").names()

    asyncio.run(make_data(tmp_path, "1234abcd-0000"))
    return run


def test_a_backup_is_made_only_when_the_newest_is_old_enough(back_up):
    assert [back_up(hours) for hours in (0, 1, 1.5)] == [named(0), named(0), named(-1.5)]


def test_one_whose_keys_do_not_decrypt_it_is_not_stored_and_displaces_none(back_up, tmp_path):
    back_up(0)
    (tmp_path / "pki/encryption.json").unlink()
    with pytest.raises(KeyMissing):
        back_up(2)
    assert back_up(0) == named(0) == DirectoryTarget(tmp_path / "b").names()


def test_one_that_is_read_back_changed_is_deleted_and_displaces_none(back_up, tmp_path, monkeypatch):
    back_up(0)
    monkeypatch.setattr(DirectoryTarget, "get", lambda self, name: b"")
    with pytest.raises(BadBackup, match="read back"):
        back_up(2)
    assert DirectoryTarget(tmp_path / "b").names() == named(0)


def test_backups_of_an_earlier_cluster_with_the_same_name_are_neither_deleted_nor_counted(back_up, tmp_path):
    earlier = ["moorings-20200101T000000Z.backup", *(name_of("moorings", "ffffffff", NOW - age * HOUR) for age in (0, 9999))]
    for name in earlier:
        DirectoryTarget(tmp_path / "b").put(name, b"")
    assert sorted(back_up(0)) == sorted(earlier + named(0))


def test_an_empty_cluster_that_inherits_the_uid_starts_a_series_of_its_own(tmp_path):
    asyncio.run(make_data(tmp_path, "1234abcd-0000", creationTimestamp=NOW.isoformat()))
    config = load_text(f"server: {{backups: {{to: '{tmp_path}/b', keep: 1}}}}")
    target = DirectoryTarget(tmp_path / "b")
    (lost,) = named(0.5)
    target.put(lost, b"good")
    for hours in (0, 1):
        scheduled_backup.run(config, tmp_path, NOW + hours * HOUR)
    kept, own = sorted(target.names())
    assert kept == lost and "1234abcd" not in own
    target.delete(lost)
    scheduled_backup.run(config, tmp_path, NOW + 2 * HOUR)
    assert target.names() == [own.replace("T01", "T02")]
