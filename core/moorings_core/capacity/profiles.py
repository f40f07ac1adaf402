"""The scheduling profiles by which the verbs decide."""

from collections.abc import Sequence

from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config import cluster_map
from moorings_core.config.cluster_file import parse
from moorings_core.config.yaml_reader import parse_document
from moorings_core.kubernetes.scheduler.configuration import Configuration, configuration
from moorings_core.kubernetes.scheduler.profiles.packing import PACKING
from moorings_core.kubernetes.scheduler.profiles.profile import Profile
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden

from .errors import BadInput

ASSUMED = "so the default profiles were used: --scheduler-config gives others."


async def of_cluster(client: Client, given: str | None) -> tuple[Sequence[Profile], list[str]]:
    """Return the profiles of --scheduler-config, else those of the cluster file; and notes. Raises ConfigError, ApiError."""
    found, notes = (configuration(given), []) if given else await _of_cluster_file(client)
    return found.profiles, [*notes, *(["The scheduler has extenders, which were not asked."] if found.extenders else ())]


async def _of_cluster_file(client: Client) -> tuple[Configuration, list[str]]:
    try:
        found = (await client.list(CONFIG_MAPS, cluster_map.NAMESPACE, fields=f"metadata.name={cluster_map.NAME}")).items
    except Forbidden:
        found = []
    if not found:
        return Configuration(), [f"The cluster's scheduler configuration can't be read, {ASSUMED}"]
    source = parse(parse_document(found[0]["data"][cluster_map.FILE], "cluster.yaml")).server.scheduler
    if isinstance(source, str) and source not in ("", PACKING.name):
        return Configuration(), [f"The scheduler's configuration is the file {source} on the server, {ASSUMED}"]
    return configuration(source), []


def named(name: str | None, profiles: Sequence[Profile]) -> Profile:
    """Return the profile of that name, without one the first. Raises BadInput."""
    found = next((each for each in profiles if name in (None, each.name)), None)
    if found is None:
        raise BadInput(f"no profile {name!r}; there are {', '.join(each.name for each in profiles)}")
    return found
