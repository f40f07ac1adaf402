"""GCE and AWS keep the contract of clouds, and a cluster moves from one to the other and on to bare metal. Both are doubles on loopback."""

from __future__ import annotations

import pytest
from tests.unit.cloud.controlled import addresses, balanced, found, given
from tests.unit.cloud.test_cloud_swap import choose, served, uses

from moorings_cloud.controller import service_sync
from moorings_core.config import with_cloud
from moorings_core.swaps.api import backend_swap_crd
from moorings_core.swaps.cloud import server as cloud_swap
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.gce import GceDouble
from moorings_testing import config_map, node
from moorings_testing.contracts.cloud import CloudContract


@pytest.fixture(scope="module")
def gce_double():
    with GceDouble() as double:
        yield double


@pytest.fixture(scope="module")
def aws_double():
    with AwsDouble() as double:
        yield double


@pytest.fixture
def gce(gce_double):
    """A project with two machines and room for two load balancers."""
    gce_double.reset()
    for name in ("n1", "n2"):
        gce_double.add_instance(name)
    gce_double.limits["FORWARDING_RULES"] = 2
    return gce_double, {"project": "test-project", "region": "europe-west4", "endpoint": gce_double.url}


@pytest.fixture
def aws(aws_double):
    """An account with two machines and room for two load balancers."""
    aws_double.reset()
    aws_double.add_instances(["n1", "n2"])
    aws_double.limits["network-load-balancers"] = 2
    return aws_double, {"region": aws_double.region, "endpoint": aws_double.url, "vpc": aws_double.ec2.default_vpc.id}


class TestGce(CloudContract):
    backend = "gce"
    addresses = 2
    recycles = False
    wrong = {"project": "shop-1234", "region": "nowhere"}  # noqa: RUF012

    @pytest.fixture
    def parameters(self, gce):
        return gce[1]

    @pytest.fixture
    def nodes(self):
        return [node("n1"), node("n2")]


class TestAws(CloudContract):
    backend = "aws"
    addresses = 2
    recycles = False
    wrong = {"routes": "some"}  # noqa: RUF012

    @pytest.fixture(autouse=True)
    def _quick(self, monkeypatch):
        """A load balancer of AWS has its name before it serves: look again soon."""
        monkeypatch.setattr(service_sync, "START_SECONDS", 0.2)

    @pytest.fixture
    def parameters(self, aws):
        return aws[1]


async def test_one_manifest_on_three_clouds_and_nothing_is_left_in_those_before(api, gce, aws, monkeypatch):
    """Case 20: the same Services are served by GCE, by AWS and from a pool, one after the other, while the cluster runs."""
    monkeypatch.setattr(cloud_swap, "LINGER_SECONDS", 0.0)
    monkeypatch.setattr(service_sync, "START_SECONDS", 0.2)
    before = [cloud.state() for cloud, _ in (gce, aws)]
    text = with_cloud("", "gce", gce[1])
    await api.create(node("n1"), node("n2"), *(crd for _, crd in backend_swap_crd.objects()))
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}), balanced(), balanced("dns", ports=[53]))
    async with served(api, text):
        assert "." in (await given(api))[0]
        await choose(api, "aws", aws[1])
        await uses(api, "aws")
        assert gce[0].state() == before[0]
        hosts = [each["hostname"] for name in ("web", "dns") for each in (await found(api, name))["status"]["loadBalancer"]["ingress"]]
        assert len(set(hosts)) == 2
        await choose(api, "metal", {"pools": ["192.0.2.10-192.0.2.20"]})
        await uses(api, "metal")
        assert aws[0].state() == before[1]
        assert {*(await addresses(api)), *(await addresses(api, "dns"))} == {"192.0.2.10", "192.0.2.11"}
