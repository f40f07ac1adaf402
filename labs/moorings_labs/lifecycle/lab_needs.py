"""What a lab's links and servers need of the machine, checked before anything is created."""

import os

from moorings_core.base import programs
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.ceph import daemons
from moorings_labs.ceph.defaults import BACKENDS
from moorings_labs.lab import LabError
from moorings_labs.links import shaper
from moorings_labs.node import etcd_member
from moorings_labs.rootless import mode as rootless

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
    if config.lab.kubernetes.upstream:
        require_for_upstream(config.lab.kubernetes.upstream)
        if len(config.lab.servers) > 1 and not programs.find("haproxy"):
            raise LabError(
                "haproxy is not installed (Debian: apt-get install haproxy): upstream's kubelets reach several servers through it"
            )
    elif etcd_member.is_wanted(config) and not programs.find("etcd"):
        raise LabError("etcd is not installed (Debian: apt-get install etcd-server): a lab with several servers needs it")
    if has_own_ceph(config) and (problem := daemons.missing()):
        raise LabError(f"a lab without `monitors` starts its own Ceph: {problem}")
    if reason := shaping_refusal(config):
        raise LabError(f"links can't have a rate, delay or loss here: {reason}")


def require_for_upstream(version: str) -> None:
    """Raise RootlessError, NoRelease or LabError if a version of upstream's Kubernetes can't run here."""
    from moorings_labs.upstream import cache

    rootless.require_real_root("lab.kubernetes", "upstream's kubelet")
    cache.require_runnable(version)
    if not os.path.exists("/dev/kmsg"):
        raise LabError("upstream's kubelet reads /dev/kmsg, which this machine lacks: run `mknod /dev/kmsg c 1 11`")


def require_store(config: ClusterConfig) -> None:
    """Raise LabError if a new lab's server would look for etcd on its own loopback, where nothing runs yet."""
    store = config.server.store
    if (
        not etcd_member.is_wanted(config)
        and len(config.lab.servers) == 1
        and store.backend == "etcd"
        and "endpoints" not in store.parameters
    ):
        raise LabError(
            "server.store: a lab with one server starts no etcd. "
            "Name yours in `parameters.endpoints`, give three nodes the role server, or leave the store out"
        )
