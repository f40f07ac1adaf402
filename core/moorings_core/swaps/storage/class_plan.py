"""The StorageClass that an entry of `storage` asks for, beside the present one. Pure."""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from moorings_core.base.component_helpers.storage_class import DEFAULT
from moorings_core.config.storage_choice import OF_CLASS
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.objects import Object, annotations_of

OF_VOLUMES = ("provisioner", "parameters")
"""Fields of a StorageClass that make its volumes other ones"""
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
        annotations |= annotations_of(wanted)
        metadata = wanted["metadata"] | {"labels": live.get("labels") or {}, "annotations": annotations}
        return wanted | {field: self.present[field] for field in CARRIED_OVER if self.present.get(field)} | {"metadata": metadata}

    def differs(self, fields: Sequence[str]) -> bool:
        """Whether the present class has other values."""
        return self.present is not None and bool(differing_fields(self.present, self.wanted, fields))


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


def differing_fields(one: Object, other: Object, fields: Sequence[str]) -> list[str]:
    """Return the fields in which two objects differ; a missing field equals an empty one."""
    return [field for field in fields if (one.get(field) or None) != (other.get(field) or None)]
