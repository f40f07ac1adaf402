"""What the backends declare of the volumes of a class, and of those that exist."""

import json
from collections.abc import Mapping
from functools import partial
from typing import Self

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.storage_class import noted_parameters
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config.backend_calls import call_backend
from moorings_core.config.cluster_file import parse
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.storage_choice import kept_drivers
from moorings_core.config.yaml_reader import parse_document
from moorings_core.kubernetes.csi_sidecars.class_parameters import fs_type_of
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, NotFound
from moorings_core.ports.objects import Object
from moorings_core.ports.volume_traits import VolumeTraits

from .driver_set import DriverSet, running


class DeclaredTraits:
    """Answers with None for a driver that is installed by other means, or declares nothing. Calls raise BrokenBackend."""

    def __init__(self, drivers: DriverSet) -> None:
        self._drivers = drivers
        self._known: dict[tuple[str, str], VolumeTraits | None] = {}

    @classmethod
    async def read(cls, client: Client) -> Self:
        """Return those of the running drivers; none for a user who may not read the cluster file. Raises ApiError, ConfigError."""
        try:
            stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
        except (Forbidden, NotFound):
            return cls({})
        return cls(running(parse(parse_document(stored["data"][FILE], FILE)).storage, kept_drivers(stored)))

    async def of_class(self, storage_class: Object) -> VolumeTraits | None:
        """Return the traits of a class' new volumes."""
        return await self._of(storage_class["provisioner"], storage_class.get("parameters") or {})

    async def of_volume(self, volume: Object) -> VolumeTraits | None:
        """Return the traits that a volume was created with."""
        fs_type = (volume["spec"].get("csi") or {}).get("fsType")
        return await self._of(driver_of(volume), {"fsType": fs_type} if fs_type else noted_parameters(volume) or {})

    async def _of(self, name: str, of_class: Mapping[str, str]) -> VolumeTraits | None:
        key = name, json.dumps(of_class, sort_keys=True)
        if key not in self._known:
            self._known[key] = await self._ask(name, of_class)
        return self._known[key]

    async def _ask(self, name: str, of_class: Mapping[str, str]) -> VolumeTraits | None:
        driver = self._drivers.get(name)
        if driver is None or (describe := driver.declared.volume_traits) is None:
            return None
        of_driver = {parameter.name for parameter in driver.declared.parameters if parameter.shared or parameter.inherited}
        parameters = {name: value for name, value in driver.parameters.items() if name in of_driver} | dict(of_class)
        if fs_type := fs_type_of(of_class):
            parameters["fsType"] = fs_type
        return await call_backend(driver.backend, partial(describe, parameters))
