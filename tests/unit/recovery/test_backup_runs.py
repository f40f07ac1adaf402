"""Gaps, the leftovers of failed runs, and what a cluster says about its backups."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from moorings_core.clusters.lifecycle.errors import Refused, StepFailed
from moorings_core.clusters.recovery import backup_turn
from moorings_core.clusters.recovery.backup_turn import own_turn
from moorings_core.clusters.recovery.claim_sets import unreachable_claims
from moorings_core.clusters.recovery.failed_runs import abandoned, new_set_id
from moorings_core.config.errors import ConfigError
from moorings_core.health.cluster_backup_findings import cluster_backups
from moorings_core.ports.cluster import ClusterBackupsConfig
from moorings_core.swaps.choice import config_of
from moorings_core.volumes.cluster_backups import BackupRecord, edit_record, read_record
from moorings_testing import builders

from .backups import archive_of, bound, pod


async def test_only_the_claims_of_a_silent_node_are_gaps(tmp_path):
    off = builders.node("off") | {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}
    running = builders.node("on", labels={"kubernetes.io/hostname": "on"})
    volumes = [*bound("well", "on"), *bound("local", "off"), *bound("shared"), *bound("idle")]
    archive = await archive_of(tmp_path, off, running, *volumes, pod("db", "off", "shared"), nodes=())
    assert sorted(unreachable_claims(archive)) == ["default/local", "default/shared"]


def test_a_failed_runs_sets_go_unless_nothing_else_has_their_claims():
    def backup_set(time, *claims, cluster="ours", state="ok"):
        set_id = new_set_id(cluster)
        return [{"set": set_id, "claimUID": claim, "time": time, "state": state} for claim in claims]

    listed = backup_set("1", "db")
    superseded = [*backup_set("2", "db"), *backup_set("2", "new", "db"), *backup_set("4", "new", state="incomplete")]
    kept = [*backup_set("3", "new", "db"), *backup_set("2", "db", cluster="theirs")]
    assert abandoned([*listed, *superseded, *kept], listed, "ours") == superseded


async def test_one_backup_runs_at_a_time_and_a_killed_one_is_taken_over(api, monkeypatch):
    monkeypatch.setattr(backup_turn, "HEARTBEAT_SECONDS", 0.01)
    async with own_turn(api.client) as first:
        with pytest.raises(Refused, match="has been running since"):
            async with own_turn(api.client):
                pass
        first.backup, first.problem = "1234 in /backups", ""
    record = await read_record(api.client)
    assert (record.completed, record.runner, record.problem) == (record.started, "", "")

    monkeypatch.setattr(backup_turn, "SILENCE_SECONDS", 0)
    await edit_record(api.client, lambda record: replace(record, runner="killed"))
    with pytest.raises(StepFailed):
        async with own_turn(api.client) as second:
            assert second.follows_failure
            raise StepFailed("the bucket is full")
    record = await read_record(api.client)
    assert (record.backup, record.problem) == ("1234 in /backups", "the bucket is full")


@pytest.mark.parametrize(
    ("to", "record", "hour", "is_error", "words"),
    [
        ("/b", BackupRecord(scheduled_since="2027-01-02T01:00:00Z"), 2, False, "no complete backup yet; the next is due at 2027-01-02T03"),
        ("/b", BackupRecord(scheduled_since="2027-01-02T01:00:00Z"), 5, True, "another was due at 2027-01-02T03"),
        ("/b", BackupRecord(completed="2027-01-01T03:00:00Z"), 2, False, "23.0 hours old"),
        ("/b", BackupRecord(completed="2027-01-01T03:00:00Z", started="2027-01-02T03:00:00Z", runner="killed"), 5, True, "26.0 hours old"),
        ("", BackupRecord(completed="2026-01-01T03:00:00Z", started="2026-01-01T03:00:00Z"), 2, False, "hours old"),
        ("", BackupRecord(started="2027-01-01T03:00:00Z", problem="wrong\npassword"), 2, True, "failed: wrong password"),
    ],
)
def test_status_gives_the_age_and_reports_a_failed_or_missing_run(to, record, hour, is_error, words):
    (finding,) = cluster_backups(ClusterBackupsConfig(to), record, datetime(2027, 1, 2, hour, tzinfo=UTC))
    assert finding.is_error == is_error and words in finding.text


@pytest.mark.parametrize(
    ("section", "words"),
    [
        ("{keep: 3}", "expected a field `to`"),
        ("{to: backups}", "absolute directory"),
        ("{to: /b, schedule: nightly}", 'write "0 3 . . ."'),
        ("{to: /b, schedule: '0 3 30 2 *'}", "would never run"),
        ("{to: /b, exclude: [Shop]}", "NAMESPACE/CLAIM"),
    ],
)
def test_a_schedule_that_can_not_work_is_refused(section, words):
    with pytest.raises(ConfigError, match=words):
        config_of(f"server: {{clusterBackups: {section}}}")
