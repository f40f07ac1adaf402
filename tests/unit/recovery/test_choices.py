"""Which backup is restored or deleted, and where a claim gets its data from."""

from dataclasses import replace

import pytest

from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.recovery import sources, stored_volumes
from moorings_core.clusters.recovery.journal import WaitingClaim
from moorings_core.clusters.recovery.repository import ClusterBackup, expired
from moorings_core.clusters.recovery.surviving import FoundVolume, silent_drivers
from moorings_core.clusters.recovery.volume_choice import StoredVolume, Survivors, choose
from moorings_core.ports.objects import Key, name_of

from .backups import CREATED, bound, named

DATA, WAL = Key("default", "data"), Key("default", "wal")


def waiting(name, *companions):
    return WaitingClaim("default", name, "uid", CREATED, bound(name)[1], True, list(companions))


def found(name, state="current", year=2027):
    return FoundVolume(DATA, state, f"{year}-01-01T00:00:00Z", "host", bound(name)[1])


def stored(set_id="set", uid="uid", time=CREATED, namespace="default"):
    return StoredVolume(
        {"id": "1", "set": set_id, "time": time, "claimUID": uid, "namespace": "default", "claim": "data"},
        named("BackupRepository", "any", namespace),
    )


@pytest.mark.parametrize(
    ("volumes", "has_backup", "source", "is_risky"),
    [
        ([found("data")], True, "pv-data", False),
        ([found("data", "unrecorded")], True, "pv-data", False),
        ([], True, "backup", False),
        ([], False, "", True),
        ([found("half-restored", "temporary")], True, "backup", False),
        ([found("older", year=2020)], True, "backup", False),
        ([found("data", "former"), found("moved")], True, "pv-moved", False),
        ([found("data", "former"), found("moved-back", year=2020)], True, "pv-moved-back", False),
        ([found("data", "former")], False, "", True),
        ([found("data", "former")], True, "backup", True),
        ([found("between", "former", year=2100)], True, "backup", True),
        ([found("ancient", "former", year=2020)], True, "backup", False),
        ([found("recreated")], True, "backup", True),
        ([found("recreated")], False, "pv-recreated", False),
        ([found("data", "released"), found("recreated")], True, "pv-data", True),
    ],
)
def test_the_source_of_a_claim(volumes, has_backup, source, is_risky):
    choice = choose([waiting("data")], Survivors(volumes), {DATA: stored()} if has_backup else {})[DATA]
    chosen = name_of(choice.volume.manifest) if choice.volume else "backup" if choice.backup else ""
    assert (chosen, bool(choice.risk)) == (source, is_risky)


@pytest.mark.parametrize(("volumes", "wal_set", "is_risky"), [([], "set", False), ([], "other", True), ([found("data")], "set", True)])
def test_a_pod_does_not_get_data_of_two_instants(volumes, wal_set, is_risky):
    choices = choose([waiting("data", "wal"), waiting("wal", "data")], Survivors(volumes), {DATA: stored(), WAL: stored(wal_set)})
    assert ("same instant" in choices[WAL].risk) == is_risky


@pytest.mark.parametrize(("is_shared", "problems"), [(True, []), (False, ["d on b: no answer"])])
def test_only_shared_storage_may_stay_silent_on_a_host(is_shared, problems):
    report = {"name": "d", "shared": is_shared, "complete": True}
    answers = {"a": {"drivers": [report]}, "b": {"drivers": [report | {"complete": False, "error": "no answer"}]}}
    assert silent_drivers(answers, ["d", "e"]) == [*problems, "e runs on no host"]


def backup(number, claim="claim", uid="cluster", state="ok", source="snapshot"):
    return ClusterBackup(f"{number}" * 8, f"2027-01-0{number}", "shop", uid, "", 1, [{"claimUID": claim, "state": state, "source": source}])


def test_retention_spares_other_clusters_and_replaced_claims_and_counts_only_whole_backups():
    backups = [backup(1, uid="other"), backup(2, "old"), backup(3, "old"), backup(4), backup(5), backup(6, state="damaged"), backup(7)]
    assert sorted(each.id[0] for each in expired(backups, backups[-1], 2)) == ["2", "4"]


@pytest.mark.parametrize(
    ("newest", "words"), [(backup(2, uid="other"), "several clusters"), (replace(backup(2), volumes=[]), "22222222, is damaged")]
)
def test_a_doubtful_newest_backup_has_to_be_named(newest, words):
    with pytest.raises(Refused, match=words):
        sources.choose([backup(1), newest], "shop", "", "/backups")
    assert sources.choose([backup(1), newest], "shop", "2222", "/backups") == newest


def test_live_backups_do_not_replace_the_last_consistent_one():
    backups = [backup(1), backup(2), backup(3, source="live"), backup(4, source="live")]
    assert sorted(each.id[0] for each in expired(backups, backups[-1], 1)) == ["1", "3"]


def test_the_backup_of_a_namesake_is_offered_only_for_want_of_its_own():
    claims = [waiting("data")]
    namesake, tenants = stored(uid="other", time="2030"), stored(time="2031", namespace="tenant")
    assert stored_volumes.newest(claims, [stored(), namesake, tenants]) == {DATA: stored()}
    choice = choose(claims, Survivors([]), stored_volumes.newest(claims, [namesake, tenants]))[DATA]
    assert choice.backup == namesake and "another claim of that name" in choice.risk
