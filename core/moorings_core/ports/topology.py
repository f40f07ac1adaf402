"""A lab's switches, routers and links as the cluster file gives them, with racks and sites written out."""

from dataclasses import dataclass, field

from .links import LinkProperties

MAIN_SWITCH = "switch"
"""The switch that every lab has, to which the machine and the route out are attached."""
MACHINE = "machine"
SWITCH_LABEL = "moorings.dev/switch"
"""In a lab with several switches or a router, each Node has this label with the name of its first switch."""
NODES_ASN = 64512


@dataclass(frozen=True, slots=True)
class LabSwitch:
    """A switch of a lab, which is a bridge with a /24.

    Attributes:
        bridge: A bridge on the machine that the switch is connected to, if any.
        subnet: Its range, or "" to take one from the lab's range.
    """

    name: str
    bridge: str = ""
    subnet: str = ""
    rack: str = ""
    site: str = ""


@dataclass(frozen=True, slots=True)
class LabRouter:
    """A router with an interface on each of its switches.

    Attributes:
        asn: Its AS number for BGP, or 0 for static routes.
        nat: Whether it hides its site behind NAT.
    """

    name: str
    switches: tuple[str, ...] = ()
    asn: int = 0
    nat: bool = False
    rack: str = ""
    site: str = ""


@dataclass(frozen=True, slots=True)
class LabLink:
    """A link between two routers, or the properties of a device's link to one of its switches."""

    between: tuple[str, str]
    properties: LinkProperties = field(default_factory=LinkProperties)


@dataclass(frozen=True, slots=True)
class TopologyConfig:
    """The switches, routers and links of a lab. The main switch comes first."""

    switches: tuple[LabSwitch, ...] = (LabSwitch(MAIN_SWITCH),)
    routers: tuple[LabRouter, ...] = ()
    links: tuple[LabLink, ...] = ()
    ipv6: bool = False

    @property
    def device_names(self) -> tuple[str, ...]:
        """The routers, and the switches other than the main one."""
        return (*(switch.name for switch in self.switches[1:]), *(router.name for router in self.routers))

    @property
    def router_links(self) -> tuple[LabLink, ...]:
        """The links that join two routers."""
        routers = {router.name for router in self.routers}
        return tuple(link for link in self.links if routers.issuperset(link.between))

    @property
    def has_bgp(self) -> bool:
        """Whether a router runs bird."""
        return any(router.asn for router in self.routers)

    @property
    def prefix_length(self) -> int:
        """The size of the lab's range: a /24 for each switch, and one for the routers."""
        return 24 - (len(self.switches) + bool(self.routers) - 1).bit_length()

    def index_of(self, switch: str) -> int:
        """Return the position of a switch's /24 in the lab's range.

        Raises:
            ValueError: The lab has no such switch.
        """
        return [other.name for other in self.switches].index(switch)
