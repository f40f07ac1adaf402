"""How a running cluster differs from its own stored file: after an interrupted command, a failed swap or an edit by hand."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.client.resources import NODES
from moorings_core.config.range_record import recorded_ranges
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.backend_swap import Phase, last_effective, phase_of
from moorings_core.swaps.choice import RANGES, Section
from moorings_core.swaps.ranges.change import leftover_pods
from moorings_core.swaps.storage.drift import differences

from .change_plan import ApplyMethod
from .processes import Process

SHOWN_BACKENDS = {"network": "moorings.dev/network-sends", "services": "moorings.dev/proxy"}
"""The annotations in which agents of every release name the backend that they run"""


class Drift(NamedTuple):
    """What differs, and how. section: what a swap has to repair."""

    subject: str
    text: str
    method: ApplyMethod
    section: Section | None = None


def of_processes(processes: Sequence[Process]) -> Iterator[Drift]:
    """Yield the fields with which processes have not been restarted. Pure."""
    titles = defaultdict(list)
    for process in processes:
        for path in process.outdated:
            titles[path, ApplyMethod.SERVER if process.is_server else ApplyMethod.AGENTS].append(process.title)
    for (path, method), names in titles.items():
        yield Drift(path, f"the stored value is not in use on {some(names)}", method)


def of_swaps(swaps: Sequence[Object]) -> Iterator[Drift]:
    """Yield the sections with a swap that still runs, or that has failed and was not followed by a complete one. Pure."""
    for section, swap in last_effective(swaps).items():
        if phase_of(swap) is not Phase.COMPLETED:
            yield Drift(str(section), f"backendswap/{name_of(swap)} is {phase_of(swap)}", ApplyMethod.SWAP, section)


def of_ranges(config_map: Object, swaps: Sequence[Object]) -> Iterator[Drift]:
    """Yield the ranges of pods that the stored file no longer names. Pure."""
    record = recorded_ranges(config_map)
    if record and (leftovers := leftover_pods(record, swaps)):
        yield Drift(RANGES, f"pods may still be in {', '.join(leftovers)}", ApplyMethod.SWAP, Section(RANGES))


async def of_nodes(client: Client, stored: ClusterConfig) -> list[Drift]:
    """Return the ports in which Ready nodes run another backend than the stored one. Raises ApiError."""
    nodes = [node["metadata"] for node in (await client.list(NODES, labels=REAL_NODES)).items if is_ready(node)]
    drifts = []
    for port, key in SHOWN_BACKENDS.items():
        backend = getattr(stored, port).backend
        names = [node["name"] for node in nodes if ((node.get("annotations") or {}).get(key) or backend) != backend]
        if names and backend not in ("external", "none"):
            drifts.append(Drift(port, f"{backend} is not in use on {some(names)}", ApplyMethod.SWAP, Section(port)))
    return drifts


async def of_storage(client: Client, stored: ClusterConfig, wanted: ClusterConfig) -> list[Drift]:
    """Return how the classes and volumes of unchanged entries differ from them. Raises ApiError."""
    return [
        Drift(f"storage[{entry.name}]", line, ApplyMethod.SWAP, Section("storage", entry.name))
        for entry in wanted.storage
        if entry in stored.storage
        for line in await differences(client, entry)
    ]
