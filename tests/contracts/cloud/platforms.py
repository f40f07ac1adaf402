"""A cluster's cloud resources on both doubles, with the documented rights, and the fixtures for them."""

import asyncio
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml
from botocore.config import Config

from moorings_cloud.aws import backups as s3_backups
from moorings_core.base.terminal.plan_review import Review
from moorings_core.clusters.lifecycle import deletion
from moorings_core.clusters.lifecycle.backup_bucket import BackupBucket
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.recovery.sources import read_source
from moorings_core.clusters.store_backups.scheduled_backup import target_of
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.losses import Waiver
from moorings_core.volumes.commands.repositories import Address
from moorings_labs.clouds.aws import CREATOR_KEY, SERVER_KEY, AwsDouble
from moorings_labs.clouds.gce import CREATOR, SERVER, Caller, GceDouble

from . import aws_creator
from .gce import creator as gce_creator


class Platform:
    parameters = None

    def file(self, name="shop", more=(), **fields):
        pools = [{"name": "main", "roles": ["server", "node"], "zones": [self.zone], **fields}, *more]
        machines = {"pools": pools, "allowFrom": ["203.0.113.0/24"], "parameters": self.parameters or {}}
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
        account = {name: double.client(name, key=CREATOR_KEY) for name in ("freetier", "service-quotas")}
        aws_creator.use_clients(monkeypatch, aws_creator.clients_of(double, CREATOR_KEY) | {"s3": self.s3()} | account)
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
