"""The trial cluster's file, whose clusters may be deleted, and what the transcript may say."""

import signal
import subprocess
import sys
import uuid
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml

from moorings_cloud.gce.logged_calls import operation_of
from moorings_core.base import call_log
from moorings_core.base.terminal.signals import Interruptions
from moorings_core.clusters.acceptance import cleanup, transcript, trial_file
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.ports.findings import Finding
from moorings_labs.bundled.cluster_files import by_name
from tests.support.transcripts import Transcript

pytestmark = pytest.mark.slow


def trial(directory, like, cloud=None, skipped=(), **sections):
    tree = yaml.safe_load(by_name()[like].read_text()) | sections
    tree["cloud"]["parameters"] |= cloud or {}
    return trial_file.write(ClusterFile.load(Path("/home/me/shop.yaml"), yaml.safe_dump(tree)), directory, skipped, "eu-central-1b")


def test_a_large_cluster_gives_two_machines_in_one_zone_that_keep_away_from_its_backups(tmp_path):
    pools = [{"name": "web", "count": 40, "spot": True}, {"name": "main", "roles": ["server"], "count": 3, "type": "t3.large"}]
    machines = {"pools": pools, "allowFrom": ["203.0.113.7/32"], "ssh": {"identityFile": "key"}}
    file = trial(tmp_path, "aws", machines=machines, server={"backups": {"to": "s3://backups/shop"}})
    shapes = [(pool.count, pool.type, pool.zones, pool.spot) for pool in file.config.machines.pools]
    assert shapes == [(1, "t3.large", ("eu-central-1b",), False)] * 2
    assert file.config.server.backups.to == ""
    assert file.config.network.backend == "underlay"
    assert file.ssh.identity_file == "/home/me/key"


@pytest.mark.parametrize(
    ("like", "shared", "exclusive"),
    [("aws", {"vpc": "vpc-1"}, {"clusterName": "shop"}), ("gce", {"network": "office"}, {"nodeTags": ["shop"], "podRange": "pods"})],
)
def test_in_a_shared_network_it_takes_no_route_tag_or_range_of_the_users_cluster(tmp_path, like, shared, exclusive):
    config = trial(tmp_path, like, shared | exclusive).config
    assert config.cloud.parameters.items() >= (shared | {"routes": "none"}).items()
    assert config.cloud.parameters.keys().isdisjoint(exclusive)
    assert config.network.backend == "vxlan"


@pytest.mark.parametrize(
    ("like", "given", "expected"),
    [
        ("gce", {"type": "pd-ssd", "reclaimPolicy": "Retain"}, [{"type": "pd-ssd"}, {"type": "pd-ssd", "encrypted": True}]),
        ("aws", {"encrypted": False}, [{}, {"encrypted": True}]),
        ("aws", {"encrypted": True, "kmsKeyId": "alias/shop"}, [{}, {"encrypted": True}]),
        ("aws", {"luks": True}, [{}, {"luks": True}]),
    ],
)
def test_one_class_is_plain_and_the_other_is_encrypted_in_the_users_way(tmp_path, like, given, expected):
    storage = [{"name": "disks", "backend": like, "parameters": given}]
    assert [entry.parameters for entry in trial(tmp_path, like, storage=storage).config.storage] == expected


def test_skipped_steps_need_neither_a_bucket_nor_encryption(tmp_path):
    config = trial(tmp_path, "gce", skipped=("recovery", "encrypted")).config
    assert config.machines.parameters == {"backupBucket": False}
    assert [entry.name for entry in config.storage] == ["plain"]


def test_the_users_own_firewall_rules_cover_the_trial(tmp_path):
    config = trial(tmp_path, "gce", {"network": "office", "firewalls": False, "nodeTags": ["k8s"]}, server={"port": 8443}).config
    assert (config.cloud.parameters["nodeTags"], config.server.port) == (["k8s"], 8443)


def test_expired_credentials_fail_the_deletion_with_advice(tmp_path, monkeypatch):
    credentials = {"ACCESS_KEY_ID": "a", "SECRET_ACCESS_KEY": "b", "SESSION_TOKEN": "c", "CREDENTIAL_EXPIRATION": "2020-01-01T00:00:00Z"}
    for name, value in credentials.items():
        monkeypatch.setenv(f"AWS_{name}", value)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    finding = cleanup.delete(trial(tmp_path, "aws", {"endpoint": "http://127.0.0.1:1"}), trial_file.new_uid(), 0, Interruptions())
    assert finding.is_error
    assert "log in again" in finding.text
    assert "--delete-only" in finding.advice


def test_listed_hosts_are_refused(tmp_path):
    with pytest.raises(Refused, match="on GCE or AWS"):
        trial(tmp_path, "metal")


def test_only_a_cluster_with_a_trials_uid_is_a_leftover(tmp_path):
    file = trial(tmp_path, "aws")
    uid, earlier = trial_file.new_uid(), trial_file.new_uid()
    buckets = SimpleNamespace(listed=lambda: dict.fromkeys([earlier, uid, str(uuid.UUID(int=1))], "s3://bucket"))
    assert cleanup.leftovers(file, SimpleNamespace(exists=True, uid=uid, buckets=buckets)) == [uid, earlier]
    with pytest.raises(Refused, match="was not created by this command"):
        cleanup.leftovers(file, SimpleNamespace(exists=True, uid=str(uuid.UUID(int=1))))


def test_a_path_keeps_only_the_apis_own_words():
    url = "https://iam.example/v1/projects/example.com:shop/serviceAccounts/me@shop.example:getIamPolicy?key=secret"
    assert operation_of("POST", url) == "POST /v1/projects/*:*/serviceAccounts/*:getIamPolicy"


@pytest.mark.parametrize(
    ("code", "kept"),
    [("InvalidVolume.NotFound", True), ("404", True), ("proxy.shop.example", False), ("10.0.0.1", False), ("no vol-1", False)],
)
def test_a_failed_call_is_logged_with_a_code_that_can_be_no_name(tmp_path, monkeypatch, code, kept):
    monkeypatch.setenv(call_log.VARIABLE, str(tmp_path / "log"))
    with pytest.raises(KeyError):
        call_log.logged("ec2.delete_volume", {}.popitem, lambda _: call_log.Response(400, code))
    (call,) = call_log.parse((tmp_path / "log").read_text() + '{"start": 1')
    assert (call.operation, call.status, call.code) == ("ec2.delete_volume", 400, code if kept else "unreadable")


def test_a_comparison_names_the_failures_and_responses_that_the_double_lacks():
    def recorded(finding, *responses):
        calls = [call_log.Call(101, 0.5, "ec2.attach_volume", *response) for response in responses]
        return Transcript(transcript.render("aws", 100, [transcript.StepResult(finding, 100, 2)], {"server": calls}))

    real = recorded(Finding.failed("disk", "vol-1 is busy"), (400, "IncorrectState"), (200, ""))
    assert real.beyond(recorded(Finding("disk", ""), (200, ""))) == ["disk failed", "server: ec2.attach_volume 400 IncorrectState"]
    assert "vol-1" not in real.text


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP, signal.SIGINT])
def test_deferred_work_ends_despite_signals_and_a_closed_output(number):
    script = f"""
import signal
from moorings_core.base.terminal.progress import step
from moorings_core.base.terminal.signals import Interruptions

signal.signal({number:d}, signal.SIG_DFL)
interruptions = Interruptions()
with interruptions.deferred("wait"), step("deleting"):
    signal.raise_signal({number:d})
    signal.raise_signal({number:d})
print(interruptions.has_any())
"""
    with open("/dev/full", "w") as broken:
        assert subprocess.check_output([sys.executable, "-c", script], stderr=broken, text=True, start_new_session=True) == "True\n"
