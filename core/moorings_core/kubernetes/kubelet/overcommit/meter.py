"""Measures what each pod of a node uses, and what the node uses beside its pods."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Mapping
from typing import NamedTuple

from moorings_core.kubernetes.kubelet.cgroups import NodeCgroup
from moorings_core.ports.runtime import POD_UID, Runtime

from .reservations import Amounts, total

SYSTEM = ""
"""In place of a uid: the agent, the runtime and all else outside containers"""


class Counted(NamedTuple):
    """The counters of a container, or of the node: cpu in seconds since its start, the working set in bytes."""

    uid: str
    cpu: float
    memory: int


class Meter:
    """cpu is the mean between two readings, so the first gives nothing."""

    def __init__(self, runtime: Runtime, node: NodeCgroup) -> None:
        self._runtime, self._node = runtime, node
        self._counters: dict[str, Counted] = {}
        self._at = 0.0

    async def read(self) -> tuple[dict[str, Amounts], float] | None:
        """Return the usage by uid, and the seconds since the last reading. Raises RuntimeFailure, OSError."""
        counters = {each.container: Counted(each.labels.get(POD_UID, ""), each.cpu, each.memory) for each in await self._runtime.usage()}
        node, now = await asyncio.to_thread(self._node.usage), time.monotonic()
        counters[SYSTEM] = Counted(SYSTEM, node.cpu, node.memory)
        before, elapsed = self._counters, now - self._at
        self._counters, self._at = counters, now
        return (usage_between(before, counters, elapsed), elapsed) if before else None


def usage_between(before: Mapping[str, Counted], now: Mapping[str, Counted], seconds: float) -> dict[str, Amounts]:
    """Return the usage by uid from the counters by container; those under SYSTEM are the whole node's. Pure."""
    parts = defaultdict[str, list[Amounts]](list)
    for name, each in now.items():
        cpu = each.cpu - (before[name].cpu if name in before else 0)
        if each.uid or name == SYSTEM:
            parts[each.uid].append(Amounts(max(cpu, 0) * 1000 / seconds, each.memory))
    node, pods = total(parts.pop(SYSTEM)), {uid: total(containers) for uid, containers in parts.items()}
    return pods | {SYSTEM: Amounts(*(max(whole - used, 0) for whole, used in zip(node, total(pods.values()), strict=True)))}
