"""The copies of a class that swaps keep, so that the snapshots of its earlier drivers and parameters can be restored."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.client.resources import PERSISTENT_VOLUMES, STORAGE_CLASSES, VOLUME_SNAPSHOT_CONTENTS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, labels_of, name_of
from moorings_core.volumes.planning.cluster_view import listed

from .class_objects import FORMER_CLASS
from .class_plan import OF_VOLUMES, differing_fields
from .swap_plan import SwapPlan


@dataclass(frozen=True)
class StorageInventory:
    """All StorageClasses by name, PersistentVolumes and VolumeSnapshotContents."""

    classes: Mapping[str, Object]
    volumes: Sequence[Object]
    contents: Sequence[Object]

    @classmethod
    async def read(cls, client: Client) -> StorageInventory:
        """Raises ApiError."""
        classes = {name_of(storage_class): storage_class for storage_class in await listed(client, STORAGE_CLASSES)}
        return cls(classes, await listed(client, PERSISTENT_VOLUMES), await listed(client, VOLUME_SNAPSHOT_CONTENTS))

    def snapshots_of(self, storage_class: Object) -> list[Object]:
        """Return the contents that may be of a class. A content names only its volume, which may be gone."""
        driver = storage_class["provisioner"]
        others = [volume for volume in self.volumes if driver_of(volume) == driver and class_of(volume) != name_of(storage_class)]
        handles = {volume["spec"]["csi"]["volumeHandle"] for volume in others}
        return [content for content in self._contents_of(driver) if content["spec"]["source"].get("volumeHandle") not in handles]

    def is_needed(self, former: Object) -> bool:
        """Whether a former class may restore a snapshot, or has volumes of its own."""
        return bool(self._contents_of(former["provisioner"])) or any(class_of(volume) == name_of(former) for volume in self.volumes)

    def is_superseded(self, former: Object) -> bool:
        """Whether a former class is not needed, and its driver goes on serving the class that it is a copy of."""
        successor = self.classes.get(name_of(former).rpartition("-former")[0], {})
        return successor.get("provisioner") == former["provisioner"] and not self.is_needed(former)

    def _contents_of(self, driver: str) -> list[Object]:
        return [content for content in self.contents if content["spec"]["driver"] == driver]


def former_suffix(plan: SwapPlan, inventory: StorageInventory) -> str:
    """Return the suffix under which a swap keeps the old class: former, former-2 and so on, or "" if it keeps none."""
    old = plan.old_class
    if old is None or not (plan.deletes_class if plan.removes else plan.change.differs(OF_VOLUMES)):
        return ""
    changes_driver = not plan.removes and plan.change.differs(["provisioner"])
    if not changes_driver and not inventory.snapshots_of(old):
        return ""
    suffix = "former"
    number = 1
    while present := inventory.classes.get(f"{plan.name}-{suffix}"):
        if FORMER_CLASS in labels_of(present) and not (differing_fields(present, old, OF_VOLUMES) and inventory.is_needed(present)):
            break
        number += 1
        suffix = f"former-{number}"
    return suffix
