"""Interface of built-in admission plugins: functions, and the writes for which each is called."""

from collections.abc import Callable
from dataclasses import dataclass

from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.cluster import ClusterConfig

from .attributes import Attributes, Operation


@dataclass(frozen=True, slots=True)
class ClusterView:
    """What plugins can read: the cache and the cluster's configuration."""

    cache: WatchCache
    config: ClusterConfig


Function = Callable[[ClusterView, Attributes], None]
ANY = "*"


@dataclass(frozen=True, slots=True)
class PluginStep:
    """A function and the writes that it is called for. resource: (group, plural), None for all; subresource "*" is any or none.

    plugin: upstream's name of the plugin that it is part of.
    """

    plugin: str
    function: Function
    operations: tuple[Operation, ...]
    resource: tuple[str, str] | None
    subresources: tuple[str, ...] = ("",)

    def concerns(self, operation: str, resource: tuple[str, str], subresource: str) -> bool:
        """Whether it is called for a write."""
        fits = self.resource is None or self.resource == resource
        return fits and operation in self.operations and (subresource in self.subresources or ANY in self.subresources)
