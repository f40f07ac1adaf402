"""Released as `moorings_labs.storage.class_plan`."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from moorings_core.base.compatibility.moved_modules import names_moved_to
from moorings_core.config.storage_choice import OF_CLASS, Drivers, drivers
from moorings_core.ports.cluster import StorageConfig
from moorings_core.volumes.planning.driver_set import NodeDriver

__getattr__ = names_moved_to("moorings_core.swaps.storage.class_plan", "moorings_core.volumes.planning.driver_set")


def swapped(
    storage: Sequence[StorageConfig], running: Drivers, name: str, backend: str, given: Mapping[str, Any], *, is_default: bool
) -> list[StorageConfig]:
    """Return the entries with another backend for one class. It keeps its policies, and shares a pool that the backend has already."""
    old = next((each for each in storage if each.name == name), StorageConfig(name, "", is_default))
    stays = old.parameters if old.backend == backend else {key: value for key, value in old.parameters.items() if key in OF_CLASS}
    new = replace(old, backend=backend, parameters={**NodeDriver(backend, running.get(backend, {})).shared, **stays, **given})
    return [new if each.name == name else each for each in storage] + [new] * (not old.backend)


def kept_after(running: Drivers, storage: Sequence[StorageConfig]) -> Drivers:
    """Return the drivers that entries alone would not run as they run now."""
    pools = {backend: NodeDriver(backend, parameters).shared for backend, parameters in drivers(storage, {}).items()}
    return {backend: parameters for backend, parameters in running.items() if pools.get(backend) != NodeDriver(backend, parameters).shared}
