"""The bucket for the store's backups, and the deletion of kept data, on both doubles with the documented rights."""

import asyncio
import itertools
import json
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml
from botocore.config import Config

from moorings_cloud.aws import backups as s3_backups
from moorings_cloud.engine.rate_limit import RateLimiter
from moorings_core.base.terminal.plan_review import Review
from moorings_core.clusters.lifecycle import deletion
from moorings_core.clusters.lifecycle.backup_bucket import BackupBucket
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed
from moorings_core.clusters.recovery.sources import read_source
from moorings_core.clusters.store_backups.scheduled_backup import target_of
from moorings_core.ports.buckets import BucketUnavailable
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver
from moorings_core.volumes.commands.repositories import Address
from moorings_labs.clouds.aws import CREATOR_KEY, SERVER_KEY, AwsDouble
from moorings_labs.clouds.gce import CREATOR, SERVER, Caller, GceDouble

from . import aws_creator
from .gce import creator as gce_creator

pytestmark = pytest.mark.slow


class Platform:
    def file(self, name="shop"):
        machines = {"pools": [{"name": "main", "roles": ["server", "node"], "zones": [self.zone]}], "allowFrom": ["203.0.113.0/24"]}
        return ClusterFile.load(Path("cloud.yaml"), yaml.safe_dump({"metadata": {"name": name}, "cloud": self.cloud, "machines": machines}))

    def create(self, name="shop"):
        async def run():
            await bucket.inspect(None, is_new=True)
            await cloud.ensure_infrastructure()
            await bucket.ensure()
            await cloud.launch(cloud.plan())

        cloud = CloudMachines(self.file(name))
        bucket = BackupBucket(self.file(name).config, cloud.buckets)
        asyncio.run(run())
        return cloud, bucket

    def target(self, url):
        return target_of(BackupsConfig(url), self.file().config)

    def back_up(self, cloud, content):
        with self.acting_as(cloud):
            self.target(cloud.buckets.url).put(f"shop-20250101T000000Z-{cloud.uid[:8]}.backup", content)

    def newest(self, location=""):
        return read_source(self.file(), Address(location), "", Path()).store

    def delete(self, name="shop", *, data=False):
        lines = []
        review = Review(write=lines.append)
        asyncio.run(deletion.delete(self.file(name), review, lambda: None, delete_data=data, waivers=[Waiver.ALLOW_DATA_LOSS]))
        return "\n".join(lines)


class Gce(Platform):
    zone = gce_creator.ZONE

    def __init__(self, double):
        self.double = double
        parameters = {"project": double.project, "region": gce_creator.REGION, "endpoint": double.url, "callsPerSecond": 10_000}
        self.cloud = {"backend": "gce", "parameters": parameters}

    @contextmanager
    def acting_as(self, cloud):
        """As a cluster's server; with None as that of another cluster."""
        self.double.caller = SERVER
        if cloud:
            (account,) = gce_creator.instance(self.double, *cloud.machines)["serviceAccounts"]
            self.double.caller = Caller(f"serviceAccount:{account['email']}", tuple(account["scopes"]))
        yield
        self.double.caller = CREATOR

    def add_disk(self, uid):
        self.double.add_disk(f"pvc-{uid}", labels={"moorings_cluster": uid})

    def deny_buckets(self):
        self.double.faults.denied.add("storage.*")


class Aws(Platform):
    zone = aws_creator.ZONE

    def __init__(self, double, monkeypatch):
        self.double = double
        self.cloud = {"backend": "aws", "parameters": {"region": aws_creator.REGION}}
        self.key = CREATOR_KEY
        aws_creator.use_clients(monkeypatch, aws_creator.clients_of(double, CREATOR_KEY) | {"s3": self.s3()})
        monkeypatch.setattr(s3_backups, "make_client", self.s3)

    def s3(self, *_):
        return self.double.client("s3", key=self.key, config=Config(retries={"total_max_attempts": 1}))

    @contextmanager
    def acting_as(self, cloud):
        self.key = SERVER_KEY
        if cloud:
            (machine,) = cloud.machines.values()
            self.key = self.double.session_of(self.double.role_of(machine.provider_id.rpartition("/")[2]))
        yield
        self.key = CREATOR_KEY

    def add_disk(self, uid):
        tags = [{"ResourceType": "volume", "Tags": [{"Key": "moorings.dev/cluster", "Value": uid}]}]
        self.double.client("ec2").create_volume(AvailabilityZone=self.zone, Size=1, TagSpecifications=tags)

    def deny_buckets(self):
        self.double.denied = {"s3:*"}


@pytest.fixture(autouse=True)
def workstation(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))


@pytest.fixture
def gce():
    with GceDouble(caller=CREATOR) as double:
        yield Gce(double)


@pytest.fixture
def aws(monkeypatch):
    with AwsDouble() as double:
        yield Aws(double, monkeypatch)


@pytest.fixture(params=["gce", "aws"])
def platform(request):
    return request.getfixturevalue(request.param)


def test_backups_and_disks_outlive_the_cluster_until_its_data_is_deleted(platform):
    platform.add_disk(platform.create("shop-two")[0].uid)
    platform.delete("shop-two")
    before = platform.double.state()
    cloud, bucket = platform.create()
    platform.add_disk(cloud.uid)
    platform.back_up(cloud, b"\xff keys")
    with platform.acting_as(None), pytest.raises(MooringsError, match=r"storage\.objects\.list|s3:ListBucket"):
        platform.target(bucket.url).names()

    assert f"bucket {bucket.url}" in platform.delete().partition("remain")[2]
    platform.double.restore(platform.double.dump())
    assert platform.newest() == b"\xff keys"
    assert platform.delete(data=True).endswith("nothing of the cluster is left in the cloud")
    assert platform.double.state() == before
    with pytest.raises(Refused, match="name a BACKUP"):
        platform.newest()


def test_a_successor_neither_passes_for_the_lost_cluster_nor_deletes_its_backups(platform):
    lost, bucket = platform.create()
    platform.back_up(lost, b"good")
    platform.delete()
    platform.back_up(platform.create()[0], b"empty")
    with pytest.raises(Refused, match="several clusters") as refusal:
        platform.newest()
    assert {platform.newest(url) for url in str(refusal.value).split()[-2:]} == {b"good", b"empty"}
    assert f"has left {bucket.url}" in platform.delete(data=True)
    assert platform.newest() == b"good"


def test_without_rights_to_buckets_all_else_works(platform):
    before = platform.double.state()
    platform.deny_buckets()
    cloud, bucket = platform.create()
    assert not bucket.url and "--role creator" in bucket.obstacle
    platform.add_disk(cloud.uid)
    platform.delete()
    platform.delete(data=True)
    assert platform.double.state() == before


class Killed(BaseException):
    pass


def survives(action, calls):
    """Run an action, and kill it when it has made so many calls."""
    counter = itertools.count()
    original = RateLimiter.call

    def call(*arguments, **options):
        if next(counter) == calls:
            raise Killed
        return original(*arguments, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(RateLimiter, "call", call)
        try:
            action()
        except Killed:
            return False
    return True


def test_a_kill_at_any_call_is_made_good_by_a_repetition(platform):
    cloud, _ = platform.create()
    complete = platform.double.state()
    for calls in itertools.count():
        platform.back_up(cloud, b"keys")
        deleted = survives(cloud.buckets.delete, calls)
        cloud.buckets.delete()
        assert not cloud.buckets.listed()
        created = survives(cloud.buckets.ensure, calls)
        cloud.buckets.ensure()
        assert platform.double.state() == complete
        if deleted and created:
            break
    assert calls >= 4


def test_a_bucket_of_gce_is_closed_to_viewers_and_lists_all_pages(gce):
    gce.double.faults.propagation_calls = 2
    cloud, bucket = gce.create()
    policies = json.dumps(gce.double.cloud.iam.policies)
    assert "projectOwner" in policies and "projectViewer" not in policies and "projectEditor" not in policies
    names = [f"{number:02} ?#" for number in range(25)]
    with gce.acting_as(cloud):
        target = gce.target(f"{bucket.url}/a b/")
        for name in (*names, "deeper/file"):
            target.put(name, name.encode())
        for _ in range(2):
            target.delete(names[0])
        assert (target.names(), target.get(names[1])) == (names[1:], names[1].encode())


def test_a_name_that_another_project_has_taken_is_neither_used_nor_deleted(gce):
    cloud, _ = gce.create()
    with gce.double.other_project("others") as others:
        others.cloud.buckets, gce.double.cloud.buckets = gce.double.cloud.buckets, {}
        with pytest.raises(BucketUnavailable, match="belongs to another project"):
            cloud.buckets.ensure()
        gce.delete(data=True)
        assert len(others.cloud.buckets) == 1


def test_disks_of_an_unknown_cluster_are_left_with_the_command_that_deletes_them(gce):
    gce.add_disk(gce.create("running")[0].uid)
    gce.add_disk("earlier")
    before = gce.double.state()
    with pytest.raises(StepFailed, match=r"run:\n  moorings cloud sweep --config cloud.yaml --cluster earlier --delete --delete-disks$"):
        gce.delete(data=True)
    assert gce.double.state() == before
