"""What load balancers have to know of the project: its reserved addresses and the subnetworks of the region."""

import ipaddress
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from moorings_cloud.engine.errors import InvalidConfiguration

from .paths import mark_of, path_of, plain_address

FOR_MACHINES = ("PRIVATE", "PRIVATE_RFC_1918")
"""Purposes of regular subnetworks. Source: the schema Subnetwork"""


class Address(NamedTuple):
    """A reserved address. shared: several internal forwarding rules may have it."""

    name: str
    address: str
    internal: bool = False
    shared: bool = False
    tier: str = ""


class Subnetwork(NamedTuple):
    """A subnetwork. ipv6: "EXTERNAL", "INTERNAL", or "" where it has no IPv6."""

    path: str
    ipv6: str = ""


@dataclass(frozen=True, slots=True)
class Facts:
    """Of one region. subnetworks: those of the cluster's network that machines can be in, by name."""

    addresses: tuple[Address, ...] = ()
    subnetworks: Mapping[str, Subnetwork] = field(default_factory=dict)

    def address(self, text: str) -> Address:
        """Return an address by its name, or by itself, reserved or not. Raises InvalidConfiguration."""
        for each in self.addresses:
            if text in (each.name, each.address):
                return each
        try:
            return Address("", str(ipaddress.ip_address(text)))
        except ValueError:
            raise InvalidConfiguration(
                f"there is no reserved address {text} in this region: reserve one by that name, or correct the Service"
            ) from None

    def subnetwork(self, name: str) -> Subnetwork:
        """Return a subnetwork by name; without one, the only one there is. Raises InvalidConfiguration."""
        if name in self.subnetworks:
            return self.subnetworks[name]
        known = ", ".join(sorted(self.subnetworks)) or "none"
        if name:
            raise InvalidConfiguration(f"the network has no subnetwork {name} in this region: it has {known}")
        if len(self.subnetworks) != 1:
            raise InvalidConfiguration(
                f"the cluster file has to name the subnetwork (cloud.parameters.subnetwork): the network has {known}"
            )
        return next(iter(self.subnetworks.values()))


def read_facts(addresses: Iterable[Mapping[str, Any]], subnetworks: Iterable[Mapping[str, Any]], network: str) -> Facts:
    """Return the facts in what the API lists."""
    return Facts(
        tuple(
            Address(
                each["name"],
                plain_address(each.get("address", "")),
                each.get("addressType") == "INTERNAL",
                each.get("purpose") == "SHARED_LOADBALANCER_VIP",
                each.get("networkTier", ""),
            )
            for each in addresses
            if not mark_of(each).cluster  # those of clusters are held for the time of a change
        ),
        {
            each["name"]: Subnetwork(path_of(each["selfLink"]), each.get("ipv6AccessType", ""))
            for each in subnetworks
            if path_of(each.get("network", "")) == network and each.get("purpose", "PRIVATE") in FOR_MACHINES
        },
    )
