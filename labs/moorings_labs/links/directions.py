"""The directions that have properties, one file each: what the relay serves, and what has to be undone."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.kernel import namespaces
from moorings_core.ports.links import LinkProperties

from .ends import End

MAX_PACKETS = 50_000
MIN_PACKETS = 32
BUFFER_SECONDS = 0.1
ETHERNET_MTU = 1500
ETHERNET_HEADER_BYTES = 14
FIRST_QUEUE = 0x8000
"""Programs under test that use NFQUEUE usually take low numbers"""


@dataclass(frozen=True, slots=True)
class Counters:
    """The packets that have entered a direction since it has been shaped, and those of them that were lost or found its queue full."""

    packets: int = 0
    dropped: int = 0


@dataclass(frozen=True, slots=True)
class Direction:
    """One direction of a link. index: the receiver's ifindex; former_mtu: the sender's, 0 while the properties have none."""

    key: str
    sender: End
    receiver: End
    properties: LinkProperties
    index: int
    former_mtu: int
    is_bridged: bool
    is_relayed: bool
    layers: dict[str, LinkProperties] = field(default_factory=dict)
    """what `properties` is combined of, by who has given it"""

    @property
    def queue(self) -> int:
        """The number of its NFQUEUE in the receiver's namespace."""
        return FIRST_QUEUE + self.index % FIRST_QUEUE

    def has_namespace(self) -> bool:
        """Whether the receiver's path still leads to the same namespace."""
        return key_of(self.receiver) == self.key

    def exists(self) -> bool:
        """Whether the link is still the one that was given the properties."""
        link = self.receiver.find() if self.has_namespace() else None
        return link is not None and link.index == self.index and self.sender.find() is not None


def packet_limit(properties: LinkProperties) -> int:
    """Return how many packets a direction holds: the full-sized ones that are under way, and a router's buffer."""
    if not properties.rate:
        return MAX_PACKETS
    bits = properties.rate * (properties.delay + properties.jitter + BUFFER_SECONDS)
    return min(MIN_PACKETS + int(bits / 8 / min(properties.mtu or ETHERNET_MTU, ETHERNET_MTU)), MAX_PACKETS)


def key_of(receiver: End) -> str:
    """Return the name of the direction to an end, the same for every path of its namespace; "" if that is gone."""
    try:
        return f"{namespaces.identity(receiver.netns)[1]}-{receiver.interface}"
    except OSError:
        return ""


def save(directory: Path, direction: Direction) -> None:
    """Record a direction."""
    atomic_files.write(directory / f"{direction.key}.json", json.dumps(asdict(direction)).encode())


def delete(directory: Path, key: str) -> None:
    """Forget a direction."""
    (directory / f"{key}.json").unlink(missing_ok=True)


def load(directory: Path, key: str) -> Direction | None:
    """Return a direction, or None."""
    try:
        fields = json.loads((directory / f"{key}.json").read_bytes())
    except FileNotFoundError:
        return None
    ends = {name: End(**fields[name]) for name in ("sender", "receiver")}
    layers = {name: LinkProperties(**values) for name, values in fields.get("layers", {}).items()}
    return Direction(**fields | ends | {"properties": LinkProperties(**fields["properties"]), "layers": layers})


def load_all(directory: Path) -> list[Direction]:
    """Return all directions, including those whose link is gone."""
    return [direction for file in sorted(directory.glob("*.json")) if (direction := load(directory, file.stem))]
