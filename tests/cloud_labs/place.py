"""A running lab with its cloud and a client outside."""

from __future__ import annotations

import itertools
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest import mock

import yaml

from moorings_labs import layout as layouts
from moorings_labs.cluster import Cluster
from moorings_labs.layout import Layout
from moorings_labs.networking import network
from moorings_labs.pytest_plugin import finish, make
from tests.cloud_devices import Devices

from .aws_like import AwsLike
from .bare_metal import BareMetal
from .edge import Edge
from .endpoint import Endpoint
from .gce_like import GceLike

KINDS = (GceLike, AwsLike, BareMetal)
SHOP = Path(__file__).parents[2] / "labs" / "examples" / "shop"
NO_METADATA = {
    "AWS_EC2_METADATA_DISABLED": "true",
    "NO_GCE_CHECK": "true",
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
}
"""No program of a lab looks for the account of whoever runs the tests. Beyond its switch a lab reaches nothing"""
numbers = itertools.count()


@dataclass(frozen=True)
class Place:
    """A lab, its cloud, and the network around both."""

    lab: Cluster
    layout: Layout
    cloud: GceLike | AwsLike | BareMetal
    edge: Edge

    def ingress(self, service: str = "shop") -> list[dict[str, str]]:
        """Return what the status of a Service says of its load balancer."""
        found: list[dict[str, str]] = self.lab.get("service", service)["status"].get("loadBalancer", {}).get("ingress", [])
        return found

    def address(self, service: str = "shop") -> str:
        """Return the address that clients use, as soon as there is one."""
        (entry,) = self.lab.wait_for("an address", lambda: self.ingress(service), timeout=60)
        return self.cloud.address(entry)


@contextmanager
def place(kind: type[GceLike | AwsLike | BareMetal], directory: Path, **sections: Any) -> Iterator[Place]:
    """Make a lab on a cloud, and remove both at the end. sections: more of the cluster file."""
    name = f"c{os.getpid() % 10000}-{next(numbers)}"  # short: paths of sockets have it
    layout = Layout(name, layouts.choose(name, (), network.used()).number)
    with ExitStack() as stack:
        cloud = stack.enter_context(kind(layout))
        stack.enter_context(mock.patch.dict(os.environ, {**NO_METADATA, **cloud.environment}))
        endpoint = stack.enter_context(Endpoint(cloud.url, layout.address(254))).url if cloud.url else ""
        devices = Devices(directory)
        stack.callback(devices.close)
        file = directory / "cluster.yaml"
        file.write_text(yaml.safe_dump(cluster(cloud, endpoint) | sections))
        stack.callback(finish, name, make(name, file))
        state = layouts.load(name)
        assert state is not None and state.number == layout.number, "another lab has taken this one's subnet meanwhile"
        yield Place(Cluster(name), layout, cloud, stack.enter_context(Edge(layout, cloud, devices)))


def cluster(cloud: GceLike | AwsLike | BareMetal, endpoint: str) -> dict[str, Any]:
    """Return the cluster file."""
    metal = isinstance(cloud, BareMetal)
    labels = {"topology.kubernetes.io/zone": "rack-1", "node.kubernetes.io/instance-type": "r640"} if metal else {}
    nodes = [{"name": name, "cpu": 2, "memory": "1Gi", "labels": labels} for name in cloud.nodes]
    return {
        "network": {"backend": "vxlan"} if metal else {"backend": "underlay", "parameters": {"outside": True}},
        "cloud": {"backend": cloud.backend, "parameters": cloud.parameters(endpoint)},
        "storage": [{"name": "disks", "backend": cloud.storage, "default": True}],
        "lab": {"profile": "fast", "nodes": [{"name": "server", "roles": ["server"]}, *nodes]},
    }
