"""Watches MetalLB's objects, for the controller and for speakers."""

from collections.abc import Callable, Sequence

from moorings_cloud.metal import pool_definition
from moorings_cloud.metal.pool_objects import reserved_ranges
from moorings_cloud.metal.pools import Pool
from moorings_core.client.informer import Informer
from moorings_core.client.resources import SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object

from .configuration import Configuration
from .definitions import NAMESPACE, SPECS
from .passwords import passwords_in, watch_copy, watch_sources


class MetalLbObjects:
    """The informers, which the caller runs, and the configuration that their objects amount to."""

    def __init__(self, client: Client, fixed: Sequence[Pool], config: ClusterConfig, *, on_node: bool = True) -> None:
        """fixed: the pools of the cluster file."""
        self.informers = {resource: Informer(client, resource, NAMESPACE) for resource in SPECS}
        self.informers[pool_definition.POOLS] = Informer(client, pool_definition.POOLS)
        self.informers[SECRETS] = watch_copy(client) if on_node else watch_sources(client)
        self._fixed = fixed
        self._reserved = reserved_ranges(config)
        self._configuration: Configuration | None = None
        self.on_change: Callable[[], None] = lambda: None
        for informer in self.informers.values():
            informer.on_change(self._changed)

    @property
    def configuration(self) -> Configuration:
        """The current configuration."""
        if self._configuration is None:
            objects = {resource: list(informer.items.values()) for resource, informer in self.informers.items()}
            self._configuration = Configuration(objects, self._fixed, self._reserved, passwords_in(self.informers[SECRETS]))
        return self._configuration

    def _changed(self, old: Object | None, new: Object | None) -> None:
        fields = ("uid", "generation", "labels", "deletionTimestamp")
        if (
            old is None
            or new is None
            or old.get("data") != new.get("data")
            or any(old["metadata"].get(field) != new["metadata"].get(field) for field in fields)
        ):
            self._configuration = None
            self.on_change()
