"""Where traffic is sent from."""

from pathlib import Path

from moorings_core.kernel import bpf
from moorings_labs import endpoints
from moorings_labs.endpoints import Endpoint
from moorings_labs.host.cgroups import SYSTEM
from moorings_labs.lab import Lab
from moorings_labs.layout import Layout

from .errors import BadArgument


def resolve(lab: Lab, text: str | Endpoint, namespace: str) -> Endpoint:
    """Return an endpoint inside the lab. Raises BadArgument, LabError."""
    endpoint = text if isinstance(text, Endpoint) else endpoints.resolve(lab, text, namespace)
    if endpoint.kind == "machine":
        raise BadArgument(f"{text} is outside the lab: name a node, host, router or pod")
    return endpoint


def cgroup_of(layout: Layout, source: Endpoint) -> Path | None:
    """Return the cgroup that a client has to join: the `ebpf` proxy knows a node's sockets by their cgroup of v2."""
    root = bpf.cgroups()
    if root is None or source.kind not in ("pod", "node"):
        return None
    group = root / layout.cgroup / source.node / SYSTEM
    return group if group.is_dir() else None
