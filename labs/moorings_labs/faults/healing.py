"""Ends the faults of a node; healing what is healthy changes nothing."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping
from functools import partial

from moorings_labs.host import cgroups
from moorings_labs.lab import Lab
from moorings_labs.lifecycle import lab_lifecycle
from moorings_labs.node import node_processes

from . import clocks, disks, links, processes, unix_sockets


def heal(lab: Lab, nodes: Collection[str], kinds: Collection[str], timeout: float) -> None:
    """End faults of some kinds, of all without any. Nodes that are off are started last, the server first. Raises LabError."""
    restarted = [node for node in nodes if ("clock" in kinds or not kinds) and clocks.is_shifted(lab, node)]
    for node in nodes:
        for kind, end in _ends(lab, node).items():
            if kind in kinds or not kinds:
                end()
    for node in sorted(nodes, key=lambda name: name != lab.server):
        if ("kill" in kinds or not kinds) and not node_processes.pid_of(lab.layout, node):
            asyncio.run(lab_lifecycle.start(lab, node, timeout))
    for node in restarted:
        if node_processes.pid_of(lab.layout, node):
            clocks.wait_until_serving(lab, node, timeout)


def _ends(lab: Lab, node: str) -> Mapping[str, Callable[[], None]]:
    """Return what ends each kind, in order: a frozen program can't be restarted, nor left by its tracer."""
    return {
        "memory": partial(cgroups.limit_memory, lab.layout.cgroup, node, lab.plan(node).node.memory),
        "freeze": partial(processes.thaw, lab, node),
        "partition": partial(_reconnect, lab, node),
        "loss": partial(links.heal, lab, "loss", node),
        **{kind: partial(disks.heal, lab, kind, node) for kind in ("disk-full", "io-error", "slow-disk")},
        "clock": partial(clocks.heal, lab, node),
    }


def _reconnect(lab: Lab, node: str) -> None:
    links.heal(lab, "partition", node)
    unix_sockets.heal(lab, node)
