"""What libvirt's XML says of a domain. Pure. Source: libvirt.org/formatdomain.html."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from string import ascii_lowercase
from typing import NamedTuple
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

OWNER = "https://moorings.dev/libvirt/1"
"""The namespace of our element in a domain's <metadata>"""
GIB = 1 << 30
MIB = 1 << 20
UNITS = {"b": 1, "bytes": 1, "KB": 1000, "k": 1 << 10, "KiB": 1 << 10, "MB": 10**6, "M": MIB, "MiB": MIB, "GB": 10**9, "G": GIB, "GiB": GIB}
AGENT = "org.qemu.guest_agent.0"
CONVENTIONAL_SLOTS = 31
"""Of a PCI bus, beside the host bridge"""


class Owner(NamedTuple):
    """Whose node a machine is. cluster: UID of the namespace kube-system; made: the machine was made for it, with its disk.

    pool, roles: of a machine that `moorings cluster` has made.
    """

    cluster: str
    made: bool
    pool: str = ""
    roles: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class DomainDisk:
    """A disk of a domain. source: the path of its file or device, "" without one; target: as "vdb"."""

    target: str
    source: str = ""
    serial: str = ""
    format: str = "raw"
    read_only: bool = False


@dataclass(frozen=True, slots=True)
class Domain:
    """A virtual machine. memory: bytes; free_slots: how many PCI devices can be plugged in while it runs."""

    uuid: str
    name: str
    cpus: int
    memory: int
    disks: Sequence[DomainDisk] = ()
    owner: Owner | None = None
    free_slots: int = 0
    macs: frozenset[str] = frozenset()
    has_agent: bool = False
    """Whether the guest agent has opened its channel"""

    @property
    def type(self) -> str:
        """CPUs and memory, as a label can say it: "2cpu-4Gi\""""
        memory = f"{self.memory // GIB}Gi" if self.memory % GIB == 0 else f"{self.memory // MIB}Mi"
        return f"{self.cpus}cpu-{memory}"

    def disk(self, serial: str) -> DomainDisk | None:
        """Return the disk with a serial number."""
        return next((each for each in self.disks if each.serial == serial), None)


def parse_domain(text: str) -> Domain:
    """Read a domain's XML."""
    root = ElementTree.fromstring(text)
    memory = root.find("memory")
    return Domain(
        uuid=root.findtext("uuid", ""),
        name=root.findtext("name", ""),
        cpus=int(root.findtext("vcpu", "1")),
        memory=int(memory.text or 0) * UNITS[memory.get("unit", "KiB")] if memory is not None else 0,
        disks=[_disk(each) for each in root.iterfind("devices/disk")],
        owner=_owner(root),
        free_slots=_free_slots(root),
        macs=frozenset(each.get("address", "").lower() for each in root.iterfind("devices/interface/mac")),
        has_agent=root.find(f"devices/channel/target[@name='{AGENT}'][@state='connected']") is not None,
    )


def free_target(taken: Sequence[str]) -> str:
    """Return the next name for a virtio disk."""
    names = (f"vd{''.join(letters)}" for length in (1, 2) for letters in product(ascii_lowercase, repeat=length))
    return next(name for name in names if name not in taken)


def _disk(found: Element) -> DomainDisk:
    source, driver, target = found.find("source"), found.find("driver"), found.find("target")
    return DomainDisk(
        target="" if target is None else target.get("dev", ""),
        source="" if source is None else source.get("file") or source.get("dev") or "",
        serial=found.findtext("serial", ""),
        format="raw" if driver is None else driver.get("type", "raw"),
        read_only=found.find("readonly") is not None,
    )


def _owner(root: Element) -> Owner | None:
    found = root.find(f"metadata/{{{OWNER}}}machine")
    if found is None:
        return None
    return Owner(found.get("cluster", ""), found.get("made") == "yes", found.get("pool", ""), tuple(found.get("roles", "").split()))


def _free_slots(root: Element) -> int:
    """Count free ports of PCI Express, which take a device each; without any, free slots of the first bus."""
    used = set(_pci_addresses(root))
    models = {int(each.get("index", "0"), 0): each.get("model") for each in root.iterfind("devices/controller[@type='pci']")}
    if "pcie-root" in models.values():
        buses = {bus for bus, _ in used}
        return sum(1 for index, model in models.items() if model == "pcie-root-port" and index not in buses)
    return CONVENTIONAL_SLOTS - len({slot for bus, slot in used if bus == 0}) if "pci-root" in models.values() else 0


def _pci_addresses(root: Element) -> Iterator[tuple[int, int]]:
    for each in root.iterfind("devices/*/address[@type='pci']"):
        yield int(each.get("bus", "0"), 0), int(each.get("slot", "0"), 0)
