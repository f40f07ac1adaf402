"""Waits until the storage of new nodes can be used.

A node is Ready before its CSI drivers have registered and published their capacity. Until then the scheduler passes it over for
pods with new claims, and a local volume keeps such a pod on the other node for good.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from moorings_core.base import patience
from moorings_core.base.component_helpers.csi_nodes import capacity_test, drivers_by_node
from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import CSI_DRIVERS, CSI_NODES, CSI_STORAGE_CAPACITIES, NODES, STORAGE_CLASSES
from moorings_core.config.storage_choice import ERROR
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, annotations_of, labels_of, name_of
from moorings_core.ports.simulation import REAL_NODES

POLL_SECONDS = 0.05
POLL_SECONDS_PER_NODE = 0.015
STORAGE_SECONDS = 30.0
"""How long drivers are waited for: a lab whose driver does not work is usable all the same"""


@dataclass(frozen=True, slots=True)
class StorageState:
    """The objects that decide whether the scheduler considers a node for a claim."""

    nodes: Sequence[Object]
    csi_nodes: Sequence[Object]
    classes: Sequence[Object]
    drivers: Sequence[Object]
    capacities: Sequence[Object]


def poll_seconds(missing: int) -> float:
    """Return the pause between two lists while so many nodes are awaited: lists take the cores that the nodes need to start."""
    return max(POLL_SECONDS, POLL_SECONDS_PER_NODE * missing)


async def wait_for_storage(client: Client, nodes: Collection[str], classes: Collection[str], lab_name: str = "") -> None:
    """Wait until nodes can provision volumes of StorageClasses; print a warning for each node that can't."""
    missing: Mapping[str, str] = {}
    with suppress(TimeoutError):
        async with patience.timeout(STORAGE_SECONDS):
            while nodes and classes:
                with suppress(ApiError, OSError):
                    state = await _read(client)
                    failed = failures(state, nodes)
                    missing = {**unready(state, nodes, classes), **failed}
                    if missing.keys() == failed.keys():
                        break
                await asyncio.sleep(poll_seconds(len(missing)))
    prefix = f"{lab_name}/" if lab_name else ""
    for node, problem in sorted(missing.items()):
        say(f"warning: the storage of {node} is not ready: {problem}. Next: moorings logs {prefix}{node}")


async def _read(client: Client) -> StorageState:
    kinds = NODES, CSI_NODES, STORAGE_CLASSES, CSI_DRIVERS, CSI_STORAGE_CAPACITIES
    return StorageState(*[(await client.list(kind, labels=REAL_NODES if kind == NODES else "")).items for kind in kinds])


def failures(state: StorageState, nodes: Collection[str]) -> dict[str, str]:
    """Return why a driver does not run, by node, as agents report it."""
    reported = {name_of(node): annotations_of(node).get(ERROR) for node in state.nodes}
    return {name: problem for name, problem in reported.items() if problem and name in nodes}


def unready(state: StorageState, nodes: Collection[str], classes: Collection[str]) -> dict[str, str]:
    """Return what is missing, by node."""
    registered = drivers_by_node(state.csi_nodes)
    labels = {name_of(node): labels_of(node) for node in state.nodes}
    tracked = {name_of(driver) for driver in state.drivers if driver["spec"].get("storageCapacity")}
    missing = {}
    for name, driver in ((name_of(each), each["provisioner"]) for each in state.classes if name_of(each) in classes):
        has_capacity = capacity_test(state.capacities, name)
        for node in nodes:
            if driver not in registered.get(node, ()):
                missing[node] = f"the driver {driver} has not registered"
            elif driver in tracked and not has_capacity(labels.get(node, {})):
                missing[node] = f"the driver {driver} has published no capacity for the class {name}"
    return missing
