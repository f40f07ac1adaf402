"""What has to happen for a running cluster to match a cluster file. Only reads."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.resources import BACKEND_SWAPS, CONFIG_MAPS
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.passwords import insert_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object
from moorings_core.restarts.messages import restart_of
from moorings_core.restarts.settings import config_of
from moorings_core.swaps.backend_swap import Spec, phase_of
from moorings_core.swaps.choice import Section

from . import drift
from .change_plan import ApplyMethod, PlannedChange, swapped_section
from .drift import Drift
from .processes import list_processes
from .site import Site

UNCHANGED = "the cluster already matches the file"
LIVE = (ApplyMethod.OBJECT, ApplyMethod.SWAP, ApplyMethod.PORTS)
HEADINGS = (
    (LIVE, "changes live"),
    ((ApplyMethod.MEMBER,), "adds nodes, or drains and removes them"),
    ((ApplyMethod.SERVER,), "restarts the server, which takes a second"),
    ((ApplyMethod.AGENTS,), "restarts the agents one after the other; pods keep running"),
    ((ApplyMethod.NODE,), "changes when the node starts next"),
    ((ApplyMethod.NEVER,), "can't change"),
)


@dataclass(frozen=True, slots=True)
class Plan:
    """text: the file to store. sections: those to swap, in order. running: the swaps that have not ended."""

    text: str
    changes: Sequence[PlannedChange]
    drifts: Sequence[Drift]
    sections: Sequence[Section]
    running: Sequence[Spec]

    def lines(self, *methods: ApplyMethod) -> list[str]:
        """Return the differences that are applied in one of these ways."""
        changes = [str(change) for change in self.changes if change.method in methods]
        return [*changes, *(difference.text for difference in self.drifts if difference.method in methods)]

    def __str__(self) -> str:
        groups = ["\n  ".join((f"{heading}:", *lines)) for methods, heading in HEADINGS if (lines := self.lines(*methods))]
        return "\n".join(groups) or UNCHANGED


async def make_plan(client: Client, site: Site) -> Plan:
    """Compare a site's file with its cluster. Raises ApiError, ConfigError."""
    swaps = await _list_swaps(client)  # before the file: a swap that ends in between is then seen in one of the two
    config_map = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    stored_text = insert_passwords((config_map.get("data") or {}).get(FILE, ""), await read_passwords(client))
    stored = config_of(stored_text)
    text = site.text_beside(stored_text)
    wanted = config_of(text)
    changes = await site.changes(client, stored, wanted)
    drifts = [
        *drift.of_swaps(swaps),
        *await drift.of_nodes(client, stored),
        *await drift.of_storage(client, stored, wanted),
        *drift.of_processes(await list_processes(client)),
    ]
    if request := restart_of(config_map):
        method = ApplyMethod.AGENTS if request.process.startswith("node/") else ApplyMethod.SERVER
        drifts.append(Drift(f"the restart of {request.title} is not confirmed yet", method))
    sections = {swapped_section(step.change.path) for step in changes} | {difference.section for difference in drifts}
    running = [swap["spec"] for swap in swaps if not phase_of(swap).is_final]
    return Plan(text, changes, drifts, sorted(filter(None, sections), key=lambda section: _rank(section, wanted)), running)


def _rank(section: Section, wanted: ClusterConfig) -> tuple[int, int, str]:
    """A cloud comes before the network and the gateway, which may need it, and goes after them. Storage, which is slow, is last."""
    users = ["network", "services", "dns", "gateway"]
    ports = ["store", *([*users, "cloud"] if wanted.cloud.backend == "none" else ["cloud", *users]), "storage"]
    classes = [*(entry.name for entry in wanted.storage), section.name]  # removals follow the classes that replace them
    return ports.index(section.port), classes.index(section.name), section.name


async def _list_swaps(client: Client) -> Sequence[Object]:
    try:
        return (await client.list(BACKEND_SWAPS)).items
    except NotFound:  # a server of an earlier release
        return ()
