"""Tries the machine's routing rules and firewall before there is a lab: connects through a link like a lab's to a throwaway namespace.

The link ends with that namespace, also when this process is killed. Source: network_namespaces(7).
"""

import os
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from ipaddress import IPv4Interface, IPv4Network

from moorings_core.kernel import namespaces
from moorings_core.kernel.rtnetlink import Connection, add_address, connect, delete_link, set_link
from moorings_core.kernel.rtnetlink.messages import VethEnd, add_veth
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.layout import TRIAL_LINK_PREFIX, range_of

from . import reachability

MACHINE_POSITION = 252
SERVER_POSITION = 253
"""No lab uses these two addresses of its subnet, so one that gets the subnet meanwhile is not disturbed"""
SERVER_END = VethEnd("eth0", "02:00:00:00:00:02", index=1 << 20)
"""With the same index at both ends, the link would carry packets up to a second later. Source: Linux, net/core/link_watch.c"""


def problem(subnet: IPv4Network, config: ClusterConfig) -> str:
    """Return why this machine would not reach a server in a subnet that is free, or "". Raises RtnetlinkError, OSError. Blocks."""
    machine = IPv4Interface((subnet[MACHINE_POSITION], 31))
    server = IPv4Interface((subnet[SERVER_POSITION], 31))
    address = str(server.ip)
    port = config.server.port
    all_subnets = range_of(subnet, config.lab.subnet)
    with _linked_namespace(machine, server) as netns, namespaces.call_in(netns, lambda: socket.create_server((address, port))):
        if not reachability.is_routed(str(machine.ip), address, port):
            return reachability.diverted(all_subnets)
        if reachability.connects(address, port):
            return ""
    return f"this machine's firewall drops connections to {all_subnets}, or their replies. {reachability.FIREWALL_REMEDY}"


@contextmanager
def _linked_namespace(machine: IPv4Interface, server: IPv4Interface) -> Iterator[int]:
    machine_end = VethEnd(f"{TRIAL_LINK_PREFIX}{os.getpid()}", "02:00:00:00:00:01")
    with ExitStack() as held:
        netns = namespaces.call_in_new(lambda: os.open(namespaces.own(), os.O_RDONLY))
        held.callback(os.close, netns)
        outside = held.enter_context(connect())
        inside = held.enter_context(connect(netns))
        outside.apply([add_veth(machine_end, SERVER_END, netns)])
        held.callback(outside.apply, [delete_link(name=machine_end.name)])  # the kernel would do it only after the command has ended
        _bring_up(inside, SERVER_END.name, server)
        _bring_up(outside, machine_end.name, machine)
        inside.link(SERVER_END.name)  # until the kernel has noticed its carrier, it drops the reply. Source: rtnl_getlink
        yield netns


def _bring_up(connection: Connection, name: str, address: IPv4Interface) -> None:
    if link := connection.link(name):
        connection.apply([add_address(link.index, address), set_link(link.index, up=True)])
