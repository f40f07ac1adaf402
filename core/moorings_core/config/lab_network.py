"""The fields of the cluster file's section `lab` that connect a lab to its machine: subnet, egress and hostPorts."""

from ipaddress import IPv4Network, ip_network
from typing import Any

from .yaml_reader import Cursor, Parser, choice, integer, list_of, network, schema_of, with_schema

MAX_HOST_PORTS = 64
NOT_FOR_HOSTS = ("0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3")
"""This network, loopback, link-local, multicast and reserved. Source: RFC 6890"""
_PORTS = list_of(integer(1, 65535))


def _subnet(cursor: Cursor) -> str:
    cidr = ip_network(network(cursor))
    if not isinstance(cidr, IPv4Network) or not 8 <= cidr.prefixlen <= 24:
        raise cursor.fail(f"expected an IPv4 range from /8 to /24, such as 10.99.0.0/24, got {cidr}")
    for special in NOT_FOR_HOSTS:
        if cidr.overlaps(IPv4Network(special)):
            raise cursor.fail(f"nodes can't have addresses in {special}; choose a range such as 10.99.0.0/24")
    return str(cidr)


def _host_ports(cursor: Cursor) -> tuple[int, ...]:
    ports = tuple(sorted(set(_PORTS(cursor))))
    if len(ports) > MAX_HOST_PORTS:
        raise cursor.fail(f"expected at most {MAX_HOST_PORTS} ports, got {len(ports)}")
    return ports


FIELDS: dict[str, tuple[str, Parser[Any]]] = {
    "subnet": ("subnet", with_schema(_subnet, schema_of(network))),
    "egress": ("egress", choice("open", "closed")),
    "hostPorts": ("host_ports", with_schema(_host_ports, schema_of(_PORTS))),
}
