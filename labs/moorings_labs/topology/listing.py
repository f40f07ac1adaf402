"""A topology as the rows of `moorings addresses`."""

from typing import NamedTuple

from .model import Topology


class Entry(NamedTuple):
    """An interface with addresses. asn: that of a BGP router, else 0."""

    device: str
    interface: str
    addresses: list[str]
    link: str
    asn: int
    properties: str


def interfaces(topology: Topology) -> list[Entry]:
    """Return the interfaces that have addresses, by device."""
    return [
        Entry(device.name, end.name, list(end.addresses), link.name, device.asn, str(link.properties))
        for device in topology.devices
        for link in topology.links_of(device.name)
        if (end := link.end(device.name)).addresses
    ]
