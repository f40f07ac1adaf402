"""Plan for changed entries of `storage`: which drivers run, and which StorageClasses are replaced. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from moorings_core.api.bootstrap import storage_objects
from moorings_core.component_helpers.storage_class import DEFAULT
from moorings_core.config.parameters import declaration
from moorings_core.config.storage_choice import Drivers, drivers
from moorings_core.controllers.volumes.moves.preflight import Refused
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.objects import Object

OF_VOLUMES = ("provisioner", "parameters")
"""Fields of a StorageClass that make its volumes other ones"""
OF_CLASS = ("reclaimPolicy", "volumeBindingMode", "allowVolumeExpansion")
CARRIED_OVER = ("mountOptions", "allowedTopologies")
"""Fields of a StorageClass that no entry of `storage` can set"""


class ClassChange(NamedTuple):
    """An entry of `storage`, and the StorageClass of its name that the cluster has."""

    entry: StorageConfig
    present: Object | None

    @property
    def wanted(self) -> Object:
        """The StorageClass of the entry, with those parts of the present one that an entry can't express."""
        wanted = storage_objects(self.entry)[0][1]
        if self.present is None:
            return wanted
        live = self.present["metadata"]
        annotations = {name: value for name, value in (live.get("annotations") or {}).items() if name not in DEFAULT}
        annotations |= wanted["metadata"].get("annotations", {})
        metadata = wanted["metadata"] | {"labels": live.get("labels") or {}, "annotations": annotations}
        return wanted | {field: self.present[field] for field in CARRIED_OVER if self.present.get(field)} | {"metadata": metadata}

    def differs(self, fields: Sequence[str]) -> bool:
        """Whether the present class has other values."""
        return self.present is not None and any((self.present.get(each) or None) != (self.wanted.get(each) or None) for each in fields)


def class_change(entry: StorageConfig, previous: StorageConfig | None, present: Object | None) -> ClassChange:
    """Return the change to an entry. Policies that neither it nor the previous entry sets stay as the live class has them."""
    if present is None:
        return ClassChange(entry, None)
    # The API defaults all of them but allowVolumeExpansion.
    policies = {field: present.get(field, False) for field in OF_CLASS if previous is None or field not in previous.parameters}
    parameters = {**policies, **entry.parameters}
    wanted = ClassChange(entry, None).wanted
    if previous is None and wanted["provisioner"] == present["provisioner"]:
        parameters.setdefault("class", (present.get("parameters") or {}) | wanted["parameters"])
        if not parameters["class"]:
            del parameters["class"]
    return ClassChange(replace(entry, parameters=parameters), present)


def provisioner(backend: str, parameters: Mapping[str, Any]) -> str:
    """Return the name of a backend's CSI driver."""
    return str(storage_objects(StorageConfig("any", backend, parameters=parameters))[0][1]["provisioner"])


def swapped(
    storage: Sequence[StorageConfig], running: Drivers, name: str, backend: str, given: Mapping[str, Any], *, is_default: bool
) -> list[StorageConfig]:
    """Return the entries with another backend for one class. It keeps its policies, and shares a pool that the backend has already."""
    old = next((each for each in storage if each.name == name), StorageConfig(name, "", is_default))
    stays = old.parameters if old.backend == backend else {key: value for key, value in old.parameters.items() if key in OF_CLASS}
    new = replace(old, backend=backend, parameters={**_shared(backend, running.get(backend, {})), **stays, **given})
    return [new if each.name == name else each for each in storage] + [new] * (not old.backend)


def kept_after(running: Drivers, storage: Sequence[StorageConfig]) -> Drivers:
    """Return the drivers that entries alone would not run as they run now. Raises Refused where entries ask for another pool."""
    firsts, kept = drivers(storage, {}), {}
    for backend, parameters in running.items():
        has = _shared(backend, parameters)
        for entry in (each for each in storage if each.backend == backend):
            if other := [name for name, value in _shared(backend, entry.parameters).items() if has.get(name) != value]:
                raise Refused(
                    f"storage[{entry.name}].parameters.{other[0]} can't change: all volumes of {backend} are in one pool, which has "
                    f"{has.get(other[0], 'the default')}. Swap its classes to another backend, `moorings volume forget --all -A`, and back"
                )
        if backend not in firsts or _shared(backend, firsts[backend]) != has:
            kept[backend] = parameters
    return kept


def _shared(backend: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
    declared = declaration("storage", backend)
    names = {each.name for each in declared.parameters if each.shared} if declared else set()
    return {name: value for name, value in parameters.items() if name in names}
