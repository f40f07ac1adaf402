"""What a lab's links and servers need of the machine, checked before anything is created."""

from __future__ import annotations

from moorings_core import programs
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.lab import LabError
from moorings_labs.links import shaper
from moorings_labs.node import etcd_member


def has_shaped_links(config: ClusterConfig) -> bool:
    """Whether a link has a rate, delay or loss."""
    return any(node.link.is_shaped for node in config.lab.nodes) or any(link.properties.is_shaped for link in config.lab.topology.links)


def require(config: ClusterConfig) -> None:
    """Raise LabError where something is missing."""
    if etcd_member.is_wanted(config) and not programs.find("etcd"):
        raise LabError("etcd is not installed (Debian: apt-get install etcd-server): a lab with several servers needs it")
    if has_shaped_links(config) and (reason := shaper.missing()):
        raise LabError(f"links can't have a rate, delay or loss here: {reason}")
