"""Which backups count as restorable, which ones retention deletes, and which ones are the latest."""

import pytest

from moorings_core.volumes.commands.backup_listing import Listed
from moorings_core.volumes.commands.latest_backups import latest
from moorings_core.volumes.commands.repositories import BackupError
from moorings_core.volumes.copier.backups import catalog
from moorings_core.volumes.copier.backups.inventory import Inventory
from moorings_core.volumes.copier.backups.retention import judge


def backup(claim, day, kind=catalog.FORMAT, **tags):
    tags = {"namespace": "shop", "claim": claim, "schedule-uid": "s", "claim-uid": claim, "volume-uid": claim} | tags
    return {"id": f"{claim}{day}", "time": f"2030-01-{day:02}T03:00:00Z", "tags": catalog.selector(tags, kind).split(",")}


def backup_set(claims, day, **tags):
    """Return the members, and last the seal."""
    members = [backup(claim, day, seal=f"s{day}", set=f"set{day}", **tags) for claim in claims]
    seal = backup("seal", day, catalog.SEAL, seal=f"s{day}")
    seal["tags"] += [f"member={member['id']}" for member in members]
    return [*members, seal]


def states(snapshots):
    return {entry["id"]: entry["state"] for entry in Inventory(snapshots).entries()}


def latest_ids(snapshots, claims=()):
    listed = [Listed(entry, {"metadata": {"name": "store"}}) for entry in Inventory(snapshots).entries()]
    return sorted(each.entry["id"] for each in latest(listed, ["shop"], claims))


def test_a_set_needs_its_seal_and_all_members():
    first, second, seal = backup_set("ab", 1)
    assert states([first, second, seal]) == {"a1": "ok", "b1": "ok"}
    assert states([first, second]) == {"a1": "incomplete", "b1": "incomplete"}
    assert states([first, seal]) == {"a1": "incomplete"}
    assert states([first | {"id": "copied", "original": "a1"}, second, seal]) == {"copied": "ok", "b1": "ok"}


def test_drafts_and_void_rounds_are_leftovers_and_foreign_snapshots_are_not():
    others = [backup("a", 1, catalog.DRAFT, seal="s3"), backup("a", 2, seal="s3"), backup("x", 1, "moorings-cluster")]
    snapshots = [*others, *backup_set("a", 3)]
    assert states(snapshots) == {"a3": "ok"}
    assert Inventory(snapshots).leftovers([], ["x"]) == ["a1", "a2"]
    assert "seal3" in Inventory(snapshots).leftovers(["a3"], [])


def test_retention_counts_whole_sets_and_no_incomplete_one():
    newest = backup_set("ab", 5)
    snapshots = [*backup_set("ab", 1)[:1], *backup_set("ab", 2), *backup_set("ab", 3), *backup_set("ab", 4)[:2], *newest]
    assert sorted(judge(Inventory(snapshots), newest[0], {"last": 2}).expired) == ["a1", "a2", "b2"]


@pytest.mark.parametrize(
    "old",
    [backup_set("a", 1, **{"claim-uid": "old"}), backup_set("a", 1, **{"volume-uid": "old"}), backup_set("ab", 1)],
    ids=["replaced claim", "restored cluster", "deleted claim"],
)
def test_retention_keeps_what_the_newest_backup_does_not_replace(old):
    newest = backup_set("a", 3)
    verdict = judge(Inventory([*old, *backup_set("a", 2), *newest]), newest[0], {"last": 1})
    assert (verdict.expired, verdict.former[0]) == (["a2"], "a1")


@pytest.mark.parametrize(("keep", "days"), [({"daily": 2}, {14, 15}), ({"weekly": 3}, {6, 13, 15}), ({"monthly": 2}, {1, 15})])
def test_periods_keep_their_newest_backup_and_the_oldest_while_there_is_room(keep, days):
    snapshots = [backup("a", day) for day in range(1, 16)]
    expired = judge(Inventory(snapshots), snapshots[-1], keep).expired
    assert {day for day in range(1, 16) if f"a{day}" not in expired} == days


def test_the_latest_backups_skip_incomplete_sets_and_deleted_claims():
    assert latest_ids([backup("c", 1), *backup_set("ab", 2), *backup_set("ab", 3)[:2]]) == ["a2", "b2", "c1"]
    assert latest_ids([*backup_set("abc", 1), *backup_set("ab", 2, **{"whole-namespace": "true"})]) == ["a2", "b2"]


def test_the_latest_backups_never_mix_a_set_with_a_newer_backup():
    snapshots = [*backup_set("ab", 1), backup("a", 2)]
    with pytest.raises(BackupError, match="may not fit together"):
        latest_ids(snapshots)
    assert latest_ids(snapshots, ["a"]) == ["a2"]
