"""Disks of both clouds against doubles on loopback, quick enough for tests."""

from __future__ import annotations

import pytest
from tests.cloud_doubles.fixtures import nothing_refused, only_loopback  # noqa: F401

from moorings_cloud.aws.client import Api as AwsApi
from moorings_cloud.aws.disks import EbsDisks
from moorings_cloud.gce.api import Api as GceApi
from moorings_cloud.gce.disks import GceDisks
from moorings_cloud.gce.settings import read_settings
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.gce import GceDouble

ZONE = "europe-west4-a"


@pytest.fixture(scope="module")
def aws_server():
    with AwsDouble() as double:
        yield double


@pytest.fixture
def aws(aws_server, monkeypatch):
    """A new account."""
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "AKIAIOSFODNN7EXAMPLE")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "secret")
    aws_server.reset()
    aws_server.settle = 0.0
    limits = dict(aws_server.limits)
    yield aws_server
    aws_server.limits.update(limits)


@pytest.fixture
def ebs(aws):
    """Return a function that makes the disks of a process, by default without a proxy between."""

    def make(url="", **timing):
        return EbsDisks(AwsApi(aws.region, url or aws.url), "cluster-1", **{"interval": 0.05, "patience": 5.0, "merge": 0.0, **timing})

    return make


@pytest.fixture
def ec2_nodes(aws):
    """The providerIDs of two instances in the first zone."""
    names = aws.add_instances(["a", "b", "c", "d"])  # the region has three zones
    return [f"aws:///{aws.region}a/{names[0]}", f"aws:///{aws.region}a/{names[3]}"]


@pytest.fixture
def gce():
    with GceDouble() as double:
        yield double


@pytest.fixture
def persistent_disks(gce):
    """Return a function that makes the disks of a process, by default without a proxy between."""

    def make(url="", **timing):
        api = GceApi(read_settings({"project": gce.project, "endpoint": url or gce.url}))
        return GceDisks(api, "cluster-1", "europe-west4", **{"interval": 0.01, "patience": 5.0, **timing})

    return make


@pytest.fixture
def gce_nodes(gce):
    """The providerIDs of two machines in one zone."""
    for name in ("node-1", "node-2"):
        gce.add_instance(name, ZONE)
    return [f"gce://{gce.project}/{ZONE}/node-1", f"gce://{gce.project}/{ZONE}/node-2"]
