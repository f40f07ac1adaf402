"""What a lab's links and servers need of the machine, checked before anything is created."""

from moorings_core.base import programs
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.ceph import daemons
from moorings_labs.ceph.defaults import BACKENDS
from moorings_labs.lab import LabError
from moorings_labs.links import shaper
from moorings_labs.node import etcd_member

from . import rootless_limits


def has_shaped_links(config: ClusterConfig) -> bool:
    """Whether a link has a rate, delay or loss."""
    return any(node.link.is_shaped for node in config.lab.nodes) or any(link.properties.is_shaped for link in config.lab.topology.links)


def has_own_ceph(config: ClusterConfig) -> bool:
    """Whether a lab starts a Ceph."""
    named = {entry.backend for entry in config.storage if "monitors" in entry.parameters}
    return "ceph" not in named and any(entry.backend in BACKENDS and entry.backend not in named for entry in config.storage)


def shaping_refusal(config: ClusterConfig) -> str:
    """Return why this machine can't shape the lab's links, or "". Only links on a switch need the bridge's netfilter hooks."""
    if not has_shaped_links(config):
        return ""
    topology = config.lab.topology
    shaped = {link for link in topology.links if link.properties.is_shaped}
    is_bridged = any(node.link.is_shaped for node in config.lab.nodes) or not shaped.issubset(topology.router_links)
    return shaper.missing(is_bridged=is_bridged)


def require(config: ClusterConfig) -> None:
    """Raise LabError where something is missing."""
    rootless_limits.require(config)
    if etcd_member.is_wanted(config) and not programs.find("etcd"):
        raise LabError("etcd is not installed (Debian: apt-get install etcd-server): a lab with several servers needs it")
    if has_own_ceph(config) and (problem := daemons.missing()):
        raise LabError(f"a lab without `monitors` starts its own Ceph: {problem}")
    if reason := shaping_refusal(config):
        raise LabError(f"links can't have a rate, delay or loss here: {reason}")


def require_store(config: ClusterConfig) -> None:
    """Raise LabError if a new lab's server would look for etcd on its own loopback, where nothing runs yet."""
    store = config.server.store
    if len(config.lab.servers) == 1 and store.backend == "etcd" and "endpoints" not in store.parameters:
        raise LabError(
            "server.store: a lab with one server starts no etcd. "
            "Name yours in `parameters.endpoints`, give three nodes the role server, or leave the store out"
        )
