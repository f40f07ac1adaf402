"""The devices of a lab and the links between them, as values."""

from dataclasses import dataclass, field
from typing import Literal

from moorings_core.ports.errors import MooringsError
from moorings_core.ports.links import LinkProperties

Kind = Literal["node", "host", "switch", "router", "machine"]
BRIDGE = "br0"
"""The bridge in each switch's namespace"""
NAMES_SHOWN = 20


class NotInTopology(MooringsError, LookupError):
    """The lab has no device, link or rack of that name."""

    exit_code = 4


@dataclass(frozen=True, slots=True)
class Device:
    """Something with a network namespace. namespace: its name in /run/netns, "" for the machine."""

    name: str
    kind: Kind
    namespace: str
    rack: str = ""
    site: str = ""
    asn: int = 0
    """of a router that speaks BGP"""
    nat: bool = False
    """whether a router hides its site"""
    addresses: tuple[str, ...] = ()
    """of a switch's bridge"""
    gateway: str = ""
    """of a machine that sends everything to its platform's router"""

    @property
    def netns(self) -> str | None:
        """The path of the namespace; None for the machine, as `call_in` takes it."""
        return f"/run/netns/{self.namespace}" if self.namespace else None


@dataclass(frozen=True, slots=True)
class Interface:
    """One end of a link. addresses: with their prefix length, IPv4 first. bridge: the one that it is a port of."""

    device: str
    name: str
    addresses: tuple[str, ...] = ()
    bridge: str = ""
    mtu: int = 0
    is_isolated: bool = False
    """whether the bridge keeps it apart from its other isolated ports"""

    @property
    def ips(self) -> tuple[str, ...]:
        """The addresses without prefix length."""
        return tuple(address.partition("/")[0] for address in self.addresses)


@dataclass(frozen=True, slots=True)
class Link:
    """A veth pair, named "DEVICE:DEVICE"; a switch is always the second end. The properties hold in each direction."""

    name: str
    ends: tuple[Interface, Interface]
    properties: LinkProperties = field(default_factory=LinkProperties)

    def end(self, device: str) -> Interface:
        """Return the end at one of the two devices."""
        return {end.device: end for end in self.ends}[device]

    def peer(self, device: str) -> Interface:
        """Return the end that is opposite one of the two devices."""
        return self.ends[1 - self.ends.index(self.end(device))]


@dataclass(frozen=True, slots=True)
class Topology:
    """All devices and links of a lab, including those of nodes that are powered off."""

    devices: tuple[Device, ...]
    links: tuple[Link, ...]
    block: str = ""
    """the range of its IPv4 addresses"""

    def device(self, name: str) -> Device:
        """Return a device. Raises NotInTopology."""
        for device in self.devices:
            if device.name == name:
                return device
        raise _missing("device", name, [device.name for device in self.devices])

    def link(self, name: str) -> Link:
        """Return the link "A:B", which is also "B:A". Raises NotInTopology."""
        first, _, second = name.partition(":")
        for link in self.links:
            if link.name in (name, f"{second}:{first}"):
                return link
        raise _missing("link", name, [link.name for link in self.links])

    def links_of(self, device: str) -> tuple[Link, ...]:
        """Return a device's links, that of eth0 first."""
        return tuple(link for link in self.links if device in (link.ends[0].device, link.ends[1].device))

    def address(self, device: str) -> str:
        """Return the IPv4 address of a device's first interface. Raises NotInTopology."""
        if self.device(device).kind == "switch":
            raise NotInTopology(f"{device} is a switch: its ports have no addresses")
        return self.links_of(device)[0].end(device).ips[0]

    def rack(self, name: str) -> tuple[Device, ...]:
        """Return the switch, the leaf, the nodes and the hosts of a rack. Raises NotInTopology."""
        if name not in self.racks:
            raise _missing("rack", name, list(self.racks))
        return tuple(device for device in self.devices if device.rack == name)

    @property
    def racks(self) -> tuple[str, ...]:
        """The names of the racks."""
        return tuple(dict.fromkeys(device.rack for device in self.devices if device.rack))

    def of_kind(self, *kinds: Kind) -> tuple[Device, ...]:
        """Return the devices of some kinds."""
        return tuple(device for device in self.devices if device.kind in kinds)


def _missing(what: str, name: str, names: list[str]) -> NotInTopology:
    more = ", ..." if len(names) > NAMES_SHOWN else ""
    return NotInTopology(f"the lab has no {what} {name!r}; it has {', '.join(names[:NAMES_SHOWN]) or 'none'}{more}")
