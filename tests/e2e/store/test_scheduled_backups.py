"""A server with `server.backups`: its backups come, go, restore a cluster, and a failure is reported."""

import subprocess
import sys

import pytest

from tests.e2e.access.server_process import Server

METRIC = "\nmoorings_backup_last_success_timestamp_seconds "


@pytest.fixture
def server(tmp_path):
    made = Server(tmp_path)
    yield made
    made.stop()


def newest(server):
    return float(server.kubectl("get", "--raw", "/metrics").stdout.partition(METRIC)[2].split()[0])


def test_failures_are_events_then_backups_come_and_go_and_the_newest_restores_the_cluster(server, tmp_path):
    target, times = tmp_path / "backups", set()
    target.write_text("in the way")
    server.start(backups={"to": str(target), "every": "1s", "keep": 2})
    (event,) = server.wait_for(
        "an event", lambda: server.get("events", "-n", "kube-system", "--field-selector=reason=BackupFailed")["items"]
    )
    assert (event["reason"], "File exists" in event["message"], newest(server)) == ("BackupFailed", True, 0)

    server.kubectl("create", "secret", "generic", "kept", "--from-literal=a=b")
    target.unlink()
    server.wait_for("three backups", lambda: times.add(newest(server)) or len(times - {0}) > 2)
    server.stop()
    kept = sorted(target.glob("moorings-*.backup"))
    assert len(kept) in (2, 3), "three where the server ended between a backup and the deletion"
    assert {file.stat().st_mode & 0o777 for file in kept} == {0o600}

    server.data = tmp_path / "restored"
    subprocess.run([sys.executable, "-m", "moorings_core.cli", "restore", kept[-1], "--data", server.data], check=True, timeout=60)
    server.start()
    assert server.get("secret", "kept")["data"] == {"a": "Yg=="}
