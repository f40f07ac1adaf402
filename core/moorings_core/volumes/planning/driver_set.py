"""The drivers that nodes run, by the names under which they register, and how that set is written beside the cluster file. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from moorings_core.config.parameters import declaration
from moorings_core.config.storage_choice import Drivers, backend_of, driver_parameters, drivers
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.parameters import Declaration


@dataclass(frozen=True, slots=True)
class NodeDriver:
    """A backend as nodes run it."""

    backend: str
    parameters: Mapping[str, Any]

    @property
    def declared(self) -> Declaration:
        """The backend's declaration."""
        return declaration("storage", self.backend) or Declaration()

    @property
    def name(self) -> str:
        """The name under which it registers."""
        return provisioner(self.backend, self.parameters if self.declared.takes_driver_name else {})

    @property
    def shared(self) -> dict[str, Any]:
        """The parameters that hold for all its classes."""
        names = {parameter.name for parameter in self.declared.parameters if parameter.shared}
        return {name: value for name, value in self.parameters.items() if name in names}

    def fixed_changes(self, other: NodeDriver) -> list[str]:
        """Return the differing parameters by which existing volumes are found."""
        names = [parameter.name for parameter in self.declared.parameters if parameter.shared and not parameter.live]
        return [name for name in names if (self.parameters.get(name) or None) != (other.parameters.get(name) or None)]


DriverSet = dict[str, NodeDriver]


def provisioner(backend: str, parameters: Mapping[str, Any]) -> str:
    """Return the name of a backend's CSI driver."""
    return str(storage_objects(StorageConfig("any", backend, parameters=parameters))[0][1]["provisioner"])


def driver_of_entry(entry: StorageConfig) -> NodeDriver:
    """Return the driver that an entry alone would run."""
    return NodeDriver(entry.backend, entry.parameters)


def running(storage: Sequence[StorageConfig], kept: Drivers) -> DriverSet:
    """Return the drivers that a cluster file and its annotation make nodes run."""
    instances = [NodeDriver(backend_of(key), parameters) for key, parameters in drivers(storage, kept).items()]
    return {driver.name: driver for driver in instances}


def to_keep(wanted: DriverSet, storage: Sequence[StorageConfig]) -> Drivers:
    """Return the smallest annotation that runs drivers beside a file's entries. For no entries it holds whatever the file says."""
    of_file = running(storage, {})
    kept: Drivers = {}
    backends = set()
    for name, driver in sorted(wanted.items(), key=lambda item: item[0] not in of_file):
        if driver.backend in backends:
            kept[f"{driver.backend}/{name}"] = driver.parameters
        elif name not in of_file or driver_parameters(of_file[name].parameters) != driver_parameters(driver.parameters):
            kept[driver.backend] = driver.parameters
        backends.add(driver.backend)
    return kept
