"""rtnetlink: links, addresses, routes, neighbours and forwarding entries, as own raw messages.

`connection` sends `messages` and reads `objects`, in the format of `wire`. `monitor` reports changes. Callers decide which links, addresses
and routes there should be. Raw, because a batch of a whole pod costs 1 ms against 24 ms with pyroute2, whose import alone takes 290 ms and
20 MB.
Source: rtnetlink(7), linux/rtnetlink.h, linux/if_link.h, linux/neighbour.h.
"""

from .connection import Busy, Connection, Exists, Missing, RtnetlinkError, connect
from .link_removal import remove_link
from .messages import (
    Request,
    add_address,
    add_link,
    add_veth,
    add_vxlan,
    delete_address,
    delete_forwarding,
    delete_link,
    delete_neighbour,
    delete_proxy,
    delete_route,
    delete_rule,
    put_forwarding,
    put_neighbour,
    put_proxy,
    put_route,
    put_rule,
    set_link,
)
from .monitor import Monitor
from .objects import Address, Forwarding, Link, Neighbour, Route, Rule

__all__ = [
    "Address",
    "Busy",
    "Connection",
    "Exists",
    "Forwarding",
    "Link",
    "Missing",
    "Monitor",
    "Neighbour",
    "Request",
    "Route",
    "RtnetlinkError",
    "Rule",
    "add_address",
    "add_link",
    "add_veth",
    "add_vxlan",
    "connect",
    "delete_address",
    "delete_forwarding",
    "delete_link",
    "delete_neighbour",
    "delete_proxy",
    "delete_route",
    "delete_rule",
    "put_forwarding",
    "put_neighbour",
    "put_proxy",
    "put_route",
    "put_rule",
    "remove_link",
    "set_link",
]  # fmt: skip
