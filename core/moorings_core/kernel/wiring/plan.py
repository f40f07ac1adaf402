"""What is to exist in network namespaces. A namespace is named as in /run/netns; "" is the caller's own."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal, NotRequired, TypedDict

RouteTable = dict[str, frozenset[str]]
"""The gateways of each destination"""


@dataclass(frozen=True, slots=True)
class Interface:
    """An interface. One that has its alias is finished, and is left as it is found: a fault may have set it down on purpose.

    peer: namespace and name of a veth's other end, which the plan has, too. mtu 0: the kernel's default.
    """

    name: str
    kind: Literal["bridge", "veth", "tap"]
    alias: str
    addresses: tuple[str, ...] = ()
    bridge: str = ""
    mac: str = ""
    peer: tuple[str, str] = ("", "")
    mtu: int = 0
    is_isolated: bool = False
    """as a port of its bridge. Source: bridge(8)"""


@dataclass(frozen=True, slots=True, order=True)
class NextHop:
    """A way out. gateway "": the destination is on the link."""

    interface: str
    gateway: str = ""


@dataclass(frozen=True, slots=True)
class Route:
    """A route of the main table. With several next hops it is ECMP, with none a black hole."""

    destination: str
    hops: tuple[NextHop, ...]


@dataclass(frozen=True, slots=True)
class Namespace:
    """A namespace. Bridges come before their ports. sysctls: set in order as it is created; those that the kernel lacks are skipped."""

    name: str
    interfaces: tuple[Interface, ...] = ()
    routes: tuple[Route, ...] = ()
    sysctls: tuple[tuple[str, int], ...] = ()


class Answer(TypedDict):
    """A line from the builder. error: the arguments of an OSError."""

    routes: NotRequired[dict[str, list[str]]]
    error: NotRequired[list[object]]


def namespace_of(fields: Mapping[str, Any]) -> Namespace:
    """Return the namespace whose `asdict` went through JSON."""
    interfaces = (Interface(**link | {"addresses": tuple(link["addresses"]), "peer": tuple(link["peer"])}) for link in fields["interfaces"])
    routes = (Route(route["destination"], tuple(NextHop(**hop) for hop in route["hops"])) for route in fields["routes"])
    return Namespace(fields["name"], tuple(interfaces), tuple(routes), tuple((name, value) for name, value in fields["sysctls"]))
