"""`moorings cloud acceptance` on the doubles, from the client outside, with the shipped files and only the documented rights.

MOORINGS_TRANSCRIPT names a transcript from a real account. The test of its cloud then fails with the responses that the double lacks.
"""

import os
import re
from pathlib import Path

import pytest

from moorings_core.clusters.acceptance import STEPS
from tests.e2e.recovery.sites import PATIENCE
from tests.support.transcripts import Transcript

from .trial_account import COMMAND, Account

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.long, pytest.mark.timeout(1800)]
OPERATIONS = {
    "aws": {
        "creator": ["ec2.run_instances", "ec2.stop_instances", "ec2.start_instances", "s3.get_object", "ec2.delete_snapshot"],
        "server": ["elbv2.create_load_balancer", "ec2.modify_volume", "ec2.create_snapshot", "ec2.detach_volume", "s3.put_object"],
    },
    "gce": {
        "creator": ["instances.insert", "instances.stop", "instances.start", "GET /download/storage/v1/b/*/o/*", "snapshots.delete"],
        "server": [
            "forwarding_rules.insert",
            "disks.resize",
            "zone_operations.wait",
            "instances.detach_disk",
            "POST /upload/storage/v1/b/*/o",
        ],
    },
}
PRIVATE = re.compile(r"shop|trial-|my-project|europe|eu-central|pvc-|arn:|@|\d+\.\d+\.\d+\.\d+|[0-9a-f]{8}")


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
