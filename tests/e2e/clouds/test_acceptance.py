"""`moorings cloud acceptance` on the doubles, from the client outside, with the shipped files and only the documented rights.

MOORINGS_TRANSCRIPT names a transcript from a real account. The test of its cloud then fails with the responses that the double lacks.
"""

import os
import re
import tarfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import yaml

from moorings_core.operations.acceptance import STEPS
from tests.e2e.recovery.sites import PATIENCE, shipped_file
from tests.transcripts import Transcript

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.long, pytest.mark.timeout(1800)]
COMMAND = "moorings cloud acceptance -f /mnt/work/cluster.yaml --out /mnt/work/transcript.json --yes"
KEY = "projects/my-project/locations/europe-west4/keyRings/shop/cryptoKeys/disks"
SECTIONS = {"aws": {}, "gce": {"storage": [{"name": "disks", "backend": "gce", "parameters": {"disk-encryption-kms-key": KEY}}]}}
"""Without a key, GCE's encrypted disk uses dm-crypt, which this kernel may lack"""
OPERATIONS = {
    "aws": {
        "creator": ["ec2.run_instances", "ec2.stop_instances", "ec2.start_instances", "s3.get_object", "ec2.delete_snapshot"],
        "server": ["elbv2.create_load_balancer", "ec2.modify_volume", "ec2.create_snapshot", "ec2.detach_volume", "s3.put_object"],
    },
    "gce": {
        "creator": ["instances.insert", "instances.stop", "instances.start", "GET /download/storage/v1/b/*/o/*", "snapshots.delete"],
        "server": ["forwarding_rules.insert", "disks.resize", "instances.detach_disk", "POST /upload/storage/v1/b/*/o"],
    },
}
BALANCER = re.compile(r"(?i)healthChecks|target.?group|balancer")
PRIVATE = re.compile(r"shop|trial-|my-project|europe|eu-central|pvc-|arn:|@|\d+\.\d+\.\d+\.\d+|[0-9a-f]{8}")


class Account:
    def __init__(self, make_lab, directory, like):
        self.directory = directory
        (directory / "tmp").mkdir()
        mounts = [{"hostPath": str(directory), "nodePath": "/mnt/work"}]
        file = directory / "cluster.yaml"
        file.write_text(yaml.safe_dump(shipped_file(like, lab={"mounts": mounts}, **SECTIONS[like])))
        self.lab = make_lab(file, like=like)
        self._empty = self.content()

    def content(self):
        cloud = self.lab.cloud()
        return {*cloud["instances"], *cloud["resources"]}

    def leftovers(self):
        return self.content() - self._empty

    def shell(self, script):
        """Progress goes to a file, where it can be followed, and survives a timeout."""
        try:
            return self.lab.client(
                "sh", "-c", f"export TMPDIR=/mnt/work/tmp; exec 2> /mnt/work/progress; {script}", check=False, timeout=1500
            )
        finally:
            print(self.progress())

    def local_files(self):
        return self.lab.client("sh", "-c", "ls /mnt/work/tmp; ls ~/.config/moorings/clusters").stdout.split()

    def progress(self):
        return (self.directory / "progress").read_text()

    def stopped(self, moment, signal):
        """Run the command, and send it a signal at some moment."""
        command = f"echo $$ > /mnt/work/pid; exec {COMMAND} --skip network"
        with ThreadPoolExecutor() as threads:
            run = threads.submit(self.shell, command)
            try:
                self.lab.wait_for("the moment for the signal", lambda: run.done() or moment(), 2 * PATIENCE)
            finally:
                self.lab.client("sh", "-c", f"kill -{signal} $(cat /mnt/work/pid)")
        return run.result()

    def transcript(self):
        return Transcript((self.directory / "transcript.json").read_text())


@pytest.mark.parametrize("like", ["aws", "gce"])
def test_all_steps_pass_and_leave_only_a_transcript_without_names(make_lab, tmp_path, like):
    account = Account(make_lab, tmp_path, like)
    assert account.shell(f"{COMMAND} --timeout {PATIENCE}").returncode == 0
    assert account.leftovers() == set()
    assert account.local_files() == []
    transcript = account.transcript()
    assert transcript.results == dict.fromkeys([*STEPS, "delete"], "ok")
    assert PRIVATE.findall(transcript.text) == []
    expected = {f"{caller}: {name} 200" for caller, names in OPERATIONS[like].items() for name in names}
    assert expected - transcript.responses() == set()
    if path := os.environ.get("MOORINGS_TRANSCRIPT"):
        real = Transcript(Path(path).read_text())
        assert real.cloud != like or real.beyond(transcript) == []


def test_a_failed_step_keeps_the_logs_and_later_steps_still_run(make_lab, tmp_path):
    account = Account(make_lab, tmp_path, "aws")
    skips = "--skip network --skip loadbalancer --skip encrypted --skip growth --skip snapshot"
    with account.lab.fault("deny", "ec2:StopInstances"):
        assert account.shell(f"{COMMAND} --timeout {PATIENCE} {skips}").returncode == 1
    assert account.leftovers() == set()
    transcript = account.transcript()
    assert [transcript.results[name] for name in ("snapshot", "stop", "recovery", "delete")] == ["skipped", "failed", "ok", "ok"]
    assert "creator: ec2.stop_instances 403 UnauthorizedOperation" in transcript.responses()
    with tarfile.open(tmp_path / "transcript-report.tar.gz") as report:
        assert any(name.endswith("-worker-1/moorings-agent.log") for name in report.getnames())


@pytest.mark.parametrize("like", ["aws", "gce"])
def test_a_run_after_a_kill_deletes_the_leftovers_and_after_ctrl_c_its_own(make_lab, tmp_path, like):
    account = Account(make_lab, tmp_path, like)
    account.stopped(lambda: account.lab.cloud()["instances"], "KILL")
    assert account.leftovers()

    done = account.stopped(lambda: any(BALANCER.search(name) for name in account.leftovers()), "INT")
    assert "an earlier run has left" in account.progress()
    assert done.returncode == 130
    assert account.leftovers() == set()
    assert account.transcript().results == {"create": "ok", "network": "skipped", "loadbalancer": "failed", "delete": "ok"}
    assert account.local_files() == []


def test_a_bucket_that_cannot_be_listed_fails_the_deletion_and_is_deleted_later(make_lab, tmp_path):
    account = Account(make_lab, tmp_path, "aws")
    account.stopped(lambda: account.lab.cloud()["instances"], "KILL")
    assert "machine trial-" in account.shell(f"{COMMAND} --delete-only --dry-run").stdout
    with account.lab.fault("deny", "s3:ListAllMyBuckets"):
        assert account.shell(f"{COMMAND} --delete-only").returncode == 1
    assert [name.split()[0] for name in account.leftovers()] == ["bucket"]
    assert account.shell(f"{COMMAND} --delete-only > /dev/full").returncode == 0
    assert account.leftovers() == set()
