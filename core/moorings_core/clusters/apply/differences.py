"""What has to happen for a running cluster to match a cluster file. Only reads."""

from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.paging import all_of
from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.clusters.restarts.messages import restart_of
from moorings_core.config.cluster_map import FILE
from moorings_core.config.passwords import insert_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object
from moorings_core.swaps.choice import Section, config_of
from moorings_core.swaps.stored_file import read_config_map

from . import drift
from .change_plan import ApplyMethod, PlannedChange, restarts, swapped_section
from .drift import Drift
from .processes import list_processes
from .site import Site


@dataclass(frozen=True, slots=True)
class Differences:
    """How a cluster differs from the file `text`. sections: those to swap, in order. swaps: all BackendSwaps."""

    text: str
    stored_text: str
    stored: ClusterConfig
    wanted: ClusterConfig
    changes: Sequence[PlannedChange]
    drifts: Sequence[Drift]
    sections: Sequence[Section]
    swaps: Sequence[Object]

    def needs(self, *methods: ApplyMethod) -> bool:
        """Whether a difference is applied in one of these ways."""
        return any(change.method in methods for change in self.changes) or any(drift.method in methods for drift in self.drifts)

    @property
    def restarts_servers(self) -> bool:
        """Whether the servers have to restart, perhaps together with the agents."""
        return self.needs(ApplyMethod.SERVER) or ApplyMethod.SERVER in restarts(self.changes)

    def precedes(self, first: Section, second: Section) -> bool:
        """Whether one section is swapped before another."""
        return first in self.sections[: self.sections.index(second)]


async def find_differences(client: Client, site: Site) -> Differences:
    """Compare a site's file with its cluster. Raises ApiError, ConfigError."""
    swaps = await all_of(client, BACKEND_SWAPS)  # before the file: a swap that ends in between is then seen in one of the two
    config_map = await read_config_map(client)
    stored_text = insert_passwords((config_map.get("data") or {}).get(FILE, ""), await read_passwords(client))
    stored = config_of(stored_text)
    text = site.text_beside(stored_text)
    wanted = config_of(text)
    changes = await site.changes(client, stored, wanted)
    drifts = [
        *drift.of_swaps(swaps),
        *drift.of_ranges(config_map, swaps),
        *await drift.of_nodes(client, stored),
        *await drift.of_storage(client, stored, wanted),
        *drift.of_processes(await list_processes(client)),
    ]
    if request := restart_of(config_map):
        method = ApplyMethod.AGENTS if request.process.startswith("node/") else ApplyMethod.SERVER
        drifts.append(Drift(request.title, "its restart is not confirmed yet", method))
    sections = {swapped_section(step.change.path) for step in changes} | {difference.section for difference in drifts}
    ordered = sorted(filter(None, sections), key=lambda section: _rank(section, stored, wanted))
    return Differences(text, stored_text, stored, wanted, changes, drifts, ordered, swaps)


def new_default_class(stored: ClusterConfig, wanted: ClusterConfig) -> list[str]:
    """Return the name of the class that becomes the default, if there is one."""
    present = {entry.name for entry in stored.storage if entry.default}
    return [entry.name for entry in wanted.storage if entry.default and entry.name not in present]


def _rank(section: Section, stored: ClusterConfig, wanted: ClusterConfig) -> tuple[int, int, str]:
    """A cloud comes before the network and the gateway, which may need it, and goes after them. Storage, which is slow, is last."""
    users = ["network", "services", "dns", "gateway", "ranges"]
    ports = ["store", *([*users, "cloud"] if wanted.cloud.backend == "none" else ["cloud", *users]), "storage"]
    # A new default comes first, so that there always is one. Removals follow the classes that replace them.
    classes = [*new_default_class(stored, wanted), *(entry.name for entry in wanted.storage), section.name]
    return ports.index(section.port), classes.index(section.name), section.name
