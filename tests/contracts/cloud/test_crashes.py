"""The controllers end at any call of a Service's life, others start, and the cloud is as if nothing had happened. The cases 01 and 02."""

from __future__ import annotations

import os
from contextlib import AsyncExitStack

import boto3
import pytest
from tests.cloud_doubles.crash_search import CrashSearch
from tests.gates.rotation import offset

from moorings_cloud import aws, gce
from moorings_cloud.cli.verbs import apply_once
from moorings_cloud.controller.component import CloudController
from moorings_cloud.controller.context import Timing
from moorings_core.client.resources import SERVICES
from moorings_core.ports.errors import NotFound
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.gce import GceDouble
from moorings_testing import in_memory_api, node, service

pytestmark = [pytest.mark.slow, pytest.mark.timeout(3600)]
CLUSTER = "uid-1"
HASH = r"-[0-9a-f]{10}\b"
"""Of the Service's UID, in names"""
EVERY = int(os.environ.get("MOORINGS_EVERY_CRASH", "23"))
"""Of some hundred crashes; 1 tries all, which takes minutes"""


class Aws:
    """Two machines of an account of AWS."""

    def __init__(self):
        self.double = AwsDouble()

    def machines(self):
        made = self.double.add_instances(["one", "two"], **{"kubernetes.io/cluster/test": "owned"})
        zones = [self.double.ec2.get_instance(each).availability_zone for each in made]
        return {name: f"aws:///{zone}/{each}" for name, zone, each in zip("ab", zones, made, strict=True)}

    def provider(self, url):
        found = {"region": self.double.region, "endpoint": url, "vpc": self.double.ec2.default_vpc.id, "clusterName": "test"}
        return aws.create_provider(found, cluster=CLUSTER)


class Gce:
    """Two machines of a project of Compute Engine."""

    def __init__(self):
        self.double = GceDouble()

    def machines(self):
        for name in "ab":
            self.double.add_instance(name)
        return {name: f"gce://{self.double.project}/europe-west4-a/{name}" for name in "ab"}

    def provider(self, url):
        found = {"project": self.double.project, "region": "europe-west4", "endpoint": url}
        return gce.create_provider(found, cluster=CLUSTER)


class Life:
    """A Service of a cluster whose API outlives the controllers."""

    def __init__(self, cloud, stack):
        self.cloud, self.stack = cloud, stack

    async def prepare(self):
        await self.stack.aclose()
        self.api = await self.stack.enter_async_context(in_memory_api())
        await self.api.create(*(node(name, providerID=machine) for name, machine in self.cloud.machines().items()))

    async def make(self, url):
        try:
            await self.api.client.get(SERVICES, "web", "default")
        except NotFound:
            ports = [{"name": "http", "port": 80, "nodePort": 30080}, {"name": "dns", "port": 53, "protocol": "UDP", "nodePort": 30053}]
            await self.api.create(service("web", type="LoadBalancer", ports=ports, loadBalancerSourceRanges=["192.0.2.0/24"]))
        await self.sync(url)
        assert (await self.api.client.get(SERVICES, "web", "default"))["status"]["loadBalancer"]["ingress"]

    async def delete(self, url):
        try:
            await self.api.client.delete(SERVICES, "web", "default")
        except NotFound:
            pass
        await self.sync(url)
        with pytest.raises(NotFound):
            await self.api.client.get(SERVICES, "web", "default")

    async def sync(self, url):
        timing = Timing(pause=0.01, retry=0.05)
        _, left = await apply_once(CloudController(self.api.client, lambda cluster: self.cloud.provider(url), "test", timing=timing))
        assert not left.steps and not left.problems, left


@pytest.mark.parametrize("kind", [Aws, Gce])
async def test_a_crash_at_any_call_changes_nothing_in_the_end(kind, monkeypatch):
    monkeypatch.setattr("moorings_cloud.aws.provider.SETTLE_SECONDS", 0.0)  # the double has done it when the connection breaks
    session = boto3.session.Session()  # each reads all that AWS has for half a second
    monkeypatch.setattr("boto3.session.Session", lambda **_: session)
    cloud = kind()
    async with AsyncExitStack() as stack:
        with cloud.double:
            life = Life(cloud, stack)
            report = await CrashSearch(
                cloud.double, life.make, life.delete, prepare=life.prepare, differing=HASH, every=EVERY, offset=offset()
            ).run()
    assert report.wrong == []
