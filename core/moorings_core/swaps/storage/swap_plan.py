"""What a swap of one class leads to, decided from what existed when it was checked. Pure."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TypedDict

from moorings_core.base.component_helpers.storage_class import is_default
from moorings_core.config.storage_choice import OF_CSI_DRIVER, Drivers
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.objects import Object
from moorings_core.swaps.backend_swap import Spec
from moorings_core.swaps.choice import Choice
from moorings_core.volumes.planning.driver_set import DriverSet, NodeDriver, driver_of_entry, provisioner, running

from .class_plan import OF_VOLUMES, ClassChange, class_change


class Origin(TypedDict):
    """The cluster before a swap, kept in its status. csiDriver: that of the target. A missing object is empty."""

    entries: list[Object]
    kept: Drivers
    storageClass: Object
    csiDriver: Object
    time: str


@dataclass(frozen=True)
class SwapPlan:
    """The same plan follows from the same status after any restart."""

    spec: Spec
    target: Choice
    origin: Origin

    @property
    def name(self) -> str:
        """The class."""
        return self.spec["name"]

    @property
    def removes(self) -> bool:
        """Whether the class is to go; then `entry` and what follows from it do not apply."""
        return not self.target.backend

    @property
    def deletes_class(self) -> bool:
        """Whether the StorageClass goes with its entry; another driver's class of that name stays."""
        if not self.removes or self.old_entry is None or self.old_class is None:
            return False
        return bool(self.old_class["provisioner"] == provisioner(self.old_entry.backend, self.old_entry.parameters))

    @cached_property
    def old_entries(self) -> Sequence[StorageConfig]:
        """The file's `storage` before."""
        return [StorageConfig(**fields) for fields in self.origin["entries"]]

    @property
    def old_entry(self) -> StorageConfig | None:
        """The class' entry before."""
        return next((entry for entry in self.old_entries if entry.name == self.name), None)

    @property
    def old_class(self) -> Object | None:
        """The StorageClass before."""
        return self.origin["storageClass"] or None

    @cached_property
    def old_drivers(self) -> DriverSet:
        """The drivers before."""
        return running(self.old_entries, self.origin["kept"])

    @property
    def is_outside_file(self) -> bool:
        """Whether the class was made with kubectl and stays so. In the stored file, the next `apply` would delete it."""
        return self.old_entry is None and self.old_class is not None and not self.spec.get("replace")

    @cached_property
    def entry(self) -> StorageConfig:
        """The class' entry afterwards."""
        default = bool(self.target.settings.get("default"))
        if self.is_outside_file and "default" not in self.spec.get("settings", {}):
            default = is_default(self.origin["storageClass"])
        return StorageConfig(self.name, self.target.backend, default, self.target.parameters)

    @property
    def entries(self) -> Sequence[StorageConfig]:
        """All entries afterwards."""
        return list(({entry.name: entry for entry in self.old_entries} | {self.name: self.entry}).values())

    @property
    def former_defaults(self) -> list[str]:
        """The classes that stop being the default."""
        takes_over = not self.removes and not self.is_outside_file and self.entry.default
        return [entry.name for entry in self.old_entries if takes_over and entry.default and entry.name != self.name]

    @cached_property
    def change(self) -> ClassChange:
        """The change of the StorageClass."""
        return class_change(self.entry, self.old_entry, self.old_class)

    @property
    def provisioner(self) -> str:
        """The driver that makes the class' volumes afterwards."""
        return provisioner(self.target.backend, self.target.parameters)

    @cached_property
    def moves_returned_volumes(self) -> bool:
        """Whether volumes move that a user has returned to: only if the class changes its volumes, or the swap asks for nothing else."""
        return self.change.differs(OF_VOLUMES) or (not self.spec.get("replace") and self.old_entry in (None, self.entry))

    @property
    def old_driver(self) -> NodeDriver | None:
        """The target's driver, if it runs already."""
        return self.old_drivers.get(driver_of_entry(self.entry).name)

    @cached_property
    def driver(self) -> NodeDriver:
        """The target's driver. It keeps the shared parameters that the swap neither sets nor removes."""
        own = driver_of_entry(self.entry)
        if self.old_driver is None:
            return own
        first = next(entry for entry in self.entries if driver_of_entry(entry).name == own.name)
        removed = {name for name, value in self.spec.get("parameters", {}).items() if value is None}
        if self.old_entry is not None and driver_of_entry(self.old_entry).name == own.name:
            removed |= self.old_entry.parameters.keys()
        inherited = {name: value for name, value in self.old_driver.shared.items() if name not in removed}
        return replace(own, parameters={**first.parameters, **inherited, **own.shared})

    @property
    def reconfigures_driver(self) -> bool:
        """Whether a running driver gets other shared parameters."""
        return self.old_driver is not None and self.old_driver.shared != self.driver.shared

    @property
    def drivers(self) -> DriverSet:
        """The drivers during the swap and after it, until the unused ones end."""
        if self.removes:
            return self.old_drivers
        # A later entry of a backend may name a driver that is installed by other means.
        is_foreign = self.old_driver is None and self.old_entry is not None and driver_of_entry(self.old_entry).name == self.driver.name
        return self.old_drivers if is_foreign else self.old_drivers | {self.driver.name: self.driver}

    @cached_property
    def csi_driver(self) -> Object:
        """The CSIDriver afterwards. The first entry that sets a field decides; a field that no entry has ever set stays."""
        sharing = [entry for entry in reversed(self.entries) if provisioner(entry.backend, entry.parameters) == self.provisioner]
        given = {name: value for entry in sharing for name, value in entry.parameters.items() if name in OF_CSI_DRIVER}
        wanted = storage_objects(replace(self.entry, parameters={**self.entry.parameters, **given}))[1][1]
        present = self.origin["csiDriver"]
        if not present:
            return wanted
        names = set(given)
        if self.old_entry is not None and provisioner(self.old_entry.backend, self.old_entry.parameters) == self.provisioner:
            names |= self.old_entry.parameters.keys()
        return present | {
            "spec": present["spec"] | {field: wanted["spec"][field] for name, field in OF_CSI_DRIVER.items() if name in names}
        }
