"""What goes wrong between a client and the cloud, and what the client sees of it."""

from __future__ import annotations

import json
import time
from types import SimpleNamespace

import pytest
from botocore.config import Config
from botocore.exceptions import ClientError, ConnectionClosedError, HTTPClientError
from botocore.parsers import ResponseParserError
from tests.cloud_doubles.cloud_calls import Answer, Request, is_read, one_a_page, operation_of, still_running
from tests.cloud_doubles.fault_proxy import Fault, FaultProxy, load, replay

from moorings_labs.clouds.aws import AwsDouble

ZONE = "eu-central-1a"


@pytest.fixture(scope="module")
def double():
    with AwsDouble() as found:
        yield found


@pytest.fixture
def client(double):
    """Return a function that makes a client which tries each call once, behind a proxy with faults."""
    double.reset()
    proxies = []

    def make(*faults, service="ec2", seed=0):
        proxies.append(FaultProxy(double.url, faults, seed).__enter__())
        found = double.client(service, proxies[-1].url, Config(retries={"total_max_attempts": 1}))
        return found, proxies[-1]

    yield make
    for each in proxies:
        each.__exit__()


def volumes(ec2):
    return [each["VolumeId"] for each in ec2.describe_volumes()["Volumes"]]


def create(ec2, **parameters):
    return ec2.create_volume(AvailabilityZone=ZONE, Size=1, **parameters)["VolumeId"]


def test_calls_are_logged_by_operation(client):
    ec2, proxy = client()
    mark = [{"ResourceType": "volume", "Tags": [{"Key": "moorings.dev/cluster", "Value": "u"}]}]
    create(ec2, TagSpecifications=mark)
    create(ec2)
    volumes(ec2)
    assert proxy.calls == {"ec2.CreateVolume": 2, "ec2.DescribeVolumes": 1}
    assert proxy.writes == ["ec2.CreateVolume"] * 2
    assert proxy.unmarked == ["ec2.CreateVolume"]
    assert [each.status for each in proxy.log] == [200, 200, 200]


@pytest.mark.parametrize(("kind", "code"), [("throttled", "RequestLimitExceeded"), ("quota", "VolumeLimitExceeded"), ("html", "Error 500")])
def test_refusals_do_not_reach_the_cloud(client, kind, code):
    ec2, _ = client(Fault(kind, "ec2.Create*", first=2))
    create(ec2)
    with pytest.raises((ClientError, ResponseParserError), match=code):
        create(ec2)
    create(ec2)
    assert len(volumes(ec2)) == 2


@pytest.mark.parametrize(("kind", "made"), [("reset_before", 0), ("reset_after", 1)])
def test_a_broken_connection_may_hide_a_success(client, kind, made):
    ec2, proxy = client(Fault(kind, "ec2.CreateVolume"))
    with pytest.raises(ConnectionClosedError):
        create(ec2)
    assert len(volumes(ec2)) == made
    assert proxy.log[0].status == 0


def test_a_duplicate_makes_two_unless_there_is_a_token(client):
    ec2, _ = client(Fault("duplicate", "ec2.Create*", times=0))
    made = create(ec2)  # boto3 adds a token
    assert volumes(ec2) == [made]
    ec2.create_snapshot(VolumeId=made)
    assert len(ec2.describe_snapshots()["Snapshots"]) == 2


def test_stale_reads_miss_what_was_just_made(client, monkeypatch):
    monkeypatch.setattr("tests.cloud_doubles.fault_proxy.time", clock := SimpleNamespace(monotonic=lambda: 100.0))
    ec2, _ = client(Fault("stale", "ec2.Describe*", times=0, seconds=0.5))
    assert volumes(ec2) == []
    made = create(ec2)
    assert volumes(ec2) == []
    with pytest.raises(ClientError, match=r"InvalidVolume\.NotFound"):
        ec2.describe_volumes(VolumeIds=[made])
    clock.monotonic = lambda: 100.5
    assert volumes(ec2) == [made]


def test_delays_and_pages_of_one_item(client):
    ec2, _ = client(Fault("delay", "ec2.CreateVolume", seconds=0.1), Fault("one_item", "*", times=0))
    before = time.monotonic()
    create(ec2)
    assert time.monotonic() - before > 0.1
    create(ec2)
    assert len(volumes(ec2)) == 1
    pages = list(ec2.get_paginator("describe_volumes").paginate())
    assert [len(page["Volumes"]) for page in pages] == [1, 1]


def test_nothing_arrives_from_a_client_that_has_ended(client):
    ec2, proxy = client(Fault("crash_after", "ec2.CreateVolume"))
    ended = []
    proxy.crashed = lambda: ended.append(True)
    for _ in range(2):
        with pytest.raises(HTTPClientError):
            create(ec2)
    assert ended == [True]
    assert len(volumes(client()[0])) == 1


def test_a_seed_and_a_log_repeat_a_run(client, tmp_path):
    def run(*faults, seed=0):
        ec2, proxy = client(*faults, seed=seed)
        for _ in range(12):
            try:
                volumes(ec2)
            except ClientError:
                pass
        return proxy

    chance = Fault("throttled", times=0, chance=0.5)
    first = run(chance, seed=7)
    hit = [each.fault for each in first.log]
    assert {None, "throttled"} == set(hit)
    assert [each.fault for each in run(chance, seed=7).log] == hit
    assert [each.fault for each in run(chance, seed=8).log] != hit
    first.save(tmp_path / "log")
    assert [each.fault for each in run(*replay(load(tmp_path / "log"))).log] == hit


@pytest.mark.parametrize(
    ("method", "path", "operation"),
    [
        ("GET", "/compute/v1/projects/p/regions/r/forwardingRules", "gce.forwardingRules.list"),
        ("GET", "/compute/v1/projects/p/aggregated/instances?maxResults=5", "gce.instances.aggregatedList"),
        ("POST", "/compute/v1/projects/p/global/firewalls?requestId=1", "gce.firewalls.insert"),
        ("POST", "/compute/v1/projects/p/zones/z/instances/i/attachDisk", "gce.instances.attachDisk"),
        ("DELETE", "/compute/v1/projects/p/zones/z/disks/d", "gce.disks.delete"),
        ("POST", "/compute/v1/projects/p/zones/z/operations/o/wait", "gce.operations.wait"),
        ("GET", "/compute/v1/projects/p/zones/z", "gce.zones.get"),
        ("GET", "/compute/v1/projects/p", "gce.projects.get"),
    ],
)
def test_operations_of_compute_engine(method, path, operation):
    assert operation_of(Request(method, path, {})) == operation
    assert is_read(operation) == (method == "GET" or operation.endswith(".wait"))


def test_an_operation_of_compute_engine_stays_running():
    done = {"kind": "compute#operation", "name": "o", "status": "DONE", "endTime": "now", "error": {"errors": []}}
    found = json.loads(still_running(Answer(200, json.dumps(done).encode())).body)
    assert found == {"kind": "compute#operation", "name": "o", "status": "RUNNING", "progress": 50}
    disk = Answer(200, b'{"kind": "compute#disk", "status": "READY"}')
    assert still_running(disk) == disk


def test_lists_of_compute_engine_are_cut_to_one_item_a_page():
    path = "/compute/v1/projects/p/zones/z/disks"
    asked = Request("GET", f"{path}?maxResults=500&pageToken=t", {})
    assert one_a_page(asked, "gce.disks.list").path == f"{path}?pageToken=t&maxResults=1"
    assert one_a_page(Request("GET", f"{path}/d", {}), "gce.disks.get").path == f"{path}/d"
