"""What a lab of `moorings up --like` imitates, and its machines that are not ordinary nodes. Stored in the lab's platform.json."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any, Literal

from moorings_core.base import atomic_files

from .layout import BrokenState, Layout

FILE = "platform.json"
FORMAT = 1
CLIENT = "client"
DAEMON = ".cloud"
"""The process that serves the cloud's API has a directory and a cgroup as if it were a node"""
Like = Literal["gce", "aws", "metal"]


@dataclass(frozen=True, slots=True)
class Nic:
    """A machine's eth0. address and gateway have a prefix length, the gateway that of the subnet. mtu 0: 1500."""

    address: str
    gateway: str
    mtu: int = 0

    @property
    def ip(self) -> str:
        """The address without its prefix length."""
        return self.address.partition("/")[0]


@dataclass(frozen=True, slots=True)
class BareMachine:
    """A machine that runs a service manager and no moorings. nic None: it has its address in the lab's subnet.

    disks: the paths of its empty disks for Ceph.
    """

    hostname: str
    nic: Nic | None = None
    disks: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Platform:
    """is_empty: the lab has no cluster of its own. parameters: those of `cloud` in the user's file, such as the project."""

    like: Like
    is_empty: bool = False
    parameters: Mapping[str, str] = field(default_factory=dict)
    machines: Mapping[str, BareMachine] = field(default_factory=dict)

    @property
    def is_cloud(self) -> bool:
        """Whether it has an API."""
        return self.like != "metal"

    def with_machine(self, name: str, machine: BareMachine) -> Platform:
        """Return the platform with one more machine."""
        return replace(self, machines={**self.machines, name: machine})

    def without(self, name: str) -> Platform:
        """Return the platform without a machine."""
        return replace(self, machines={other: machine for other, machine in self.machines.items() if other != name})


def machine_name(instance: str) -> str:
    """Return the name of an instance's machine: its own, unless the lab needs that."""
    return f"vm-{instance}" if instance in (CLIENT, "switch", "machine") else instance


def load(layout: Layout) -> Platform | None:
    """Return None for an ordinary lab. Raises BrokenState."""
    file = layout.root / FILE
    try:
        fields = json.loads(file.read_bytes())
        if fields["format"] != FORMAT:
            raise BrokenState(f"{file} has format {fields['format']}: use the release of moorings that created the lab")
        machines = {name: _machine(machine) for name, machine in fields["machines"].items()}
        return Platform(fields["like"], fields["is_empty"], fields["parameters"], machines)
    except (FileNotFoundError, NotADirectoryError):
        return None
    except (ValueError, LookupError, TypeError) as error:
        raise BrokenState(f"{file} cannot be read ({error}): restore it, or take the lab down") from None


def _machine(fields: Mapping[str, Any]) -> BareMachine:
    return BareMachine(fields["hostname"], fields["nic"] and Nic(**fields["nic"]), tuple(fields.get("disks", ())))


def save(layout: Layout, platform: Platform) -> None:
    """Write the record."""
    atomic_files.write(layout.root / FILE, json.dumps(asdict(platform) | {"format": FORMAT}).encode())
