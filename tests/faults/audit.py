"""The leak audit of a running lab: counts what pods and volumes leave on its nodes."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

from moorings_core.kernel import proc_files
from moorings_core.kernel.rtnetlink import connect
from moorings_labs import layout
from moorings_labs.cluster import Cluster
from moorings_labs.explore.judges.leaks import allocated_addresses
from moorings_labs.host import cgroups, leak_check
from moorings_labs.node import node_processes

NODES = ("node-1", "node-2", "node-3")


def count(lab: Cluster) -> Counter[str]:
    """Return how many of each kind of resource there are."""
    place = layout.find(lab.name)
    found = Counter({"PersistentVolumes": len(lab.get("persistentvolumes")["items"])})
    found["loop devices"] = sum(each.kind == "loop" and each.lab == place.id for each in leak_check.read())
    for node in NODES:
        found.update({f"{kind} of {node}": number for kind, number in _of_node(place, node).items()})
    return found


def _of_node(place: layout.Layout, node: str) -> dict[str, int]:
    agent = place.node_root(node) / "agent"
    with connect(f"/run/netns/{place.namespace(node)}") as connection:
        links = len(connection.links())
    mounts = Path(f"/proc/{node_processes.first_process(place, node)}/mounts").read_text()
    commands = [proc_files.command_line(pid).decode() for pid in cgroups.members(place.cgroup, node)]
    return {
        "links": links,
        "addresses": allocated_addresses(place, node),
        "mounts": sum(mounts.count(path) for path in ("/rootfs ", "/netns/cni-", "/kubelet/pods/")),
        "pod directories": len(list(agent.glob("pods/*"))),
        "volume files": len(list(agent.glob("volumes/*/volumes/*"))),
        "shims": sum("containerd-shim" in command for command in commands),
        "containers": sum(command.startswith("httpd") for command in commands),
    }
