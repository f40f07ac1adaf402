"""Where the contract of DNS takes place: a node with a pod and a world outside, and a cluster for each test."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from typing import Any, ClassVar

import pytest

from moorings_core.ports.cluster import ClusterConfig, DnsConfig, NetworkConfig, ServicesConfig
from moorings_core.ports.errors import MooringsError
from moorings_testing import netlab
from moorings_testing.netlab import WORLD, Lab

from .backends import check
from .contract import Contract, needs_root
from .dns_cluster import Cluster

PODS = "10.64.0.0/16"
PODS6 = "fd64::/64"
SERVICES4 = "10.96.0.0/16"
SERVICES6 = "fd96::/112"
DOMAIN = "cluster.local"


def dual_stack(*cidrs: str) -> ClusterConfig:
    """Return the cluster file of a dual-stack cluster with these ranges of Services."""
    services = ServicesConfig(cidrs=cidrs, dns=DnsConfig(domain=DOMAIN, upstreams=(WORLD,)))
    return ClusterConfig(network=NetworkConfig(pod_cidrs=(PODS, PODS6)), services=services)


class DnsWorld(Contract):
    """A server on the node, and a pod that asks it."""

    port: ClassVar[str] = "dns"

    @pytest.fixture(scope="class")
    @classmethod
    def world(cls) -> Iterator[Lab]:
        """Return the world of all tests of the class."""
        needs_root("it makes network namespaces")
        pytest.importorskip("dns.message", reason="needs dnspython, which asks the questions")
        try:
            check("dns", cls.backend, {})
        except MooringsError as error:
            pytest.skip(str(error))
        with netlab.lab() as made:
            made.pod()
            yield made

    @pytest.fixture
    def config(self) -> ClusterConfig:
        """Return the cluster file."""
        return dual_stack(SERVICES4, SERVICES6)

    @pytest.fixture
    def idle(self, world: Lab, config: ClusterConfig, parameters: dict[str, Any]) -> Iterator[Cluster]:
        """Return a cluster whose server is not made yet."""
        with world.event_loop("node") as loop, closing(Cluster(world, loop, config, self.backend, parameters)) as made:
            yield made

    @pytest.fixture
    def cluster(self, idle: Cluster) -> Cluster:
        """Return a cluster with a server that pods find."""
        idle.make()
        idle.start()
        return idle
