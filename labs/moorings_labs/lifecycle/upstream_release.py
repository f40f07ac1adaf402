"""The steps of `up` for a lab with upstream's Kubernetes."""

from dataclasses import replace

from moorings_core.ports.cluster import ClusterConfig
from moorings_labs import layout as layouts
from moorings_labs.lab import LabError
from moorings_labs.platform_record import Platform
from moorings_labs.upstream import cache, release

from . import upstream_addons


def provide(name: str, config: ClusterConfig, platform: Platform | None) -> release.Release:
    """Return the programs of a lab, before anything of it is made. One that exists keeps its patch version. Raises NoRelease, LabError."""
    if platform and platform.is_empty:
        raise LabError("lab.kubernetes: an empty platform has no cluster of the lab's: leave one of the two out")
    wanted = config.lab.kubernetes
    if layouts.load(name) is None:
        upstream_addons.require_room(config)
    elif (recorded := release.load(layouts.find(name))) and release.matches(recorded.version, wanted.upstream):
        wanted = replace(wanted, upstream=recorded.version)
    return cache.provide(wanted)
