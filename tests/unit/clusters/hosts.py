"""Hosts as their facts describe them."""

from dataclasses import replace
from ipaddress import ip_interface

from moorings_core.clusters.lifecycle.host_facts import HostFacts
from moorings_core.clusters.lifecycle.hosts import Host, Target
from moorings_core.clusters.lifecycle.packages import possible_needs

CLEAN = HostFacts(
    architecture="x86_64",
    system="debian 12",
    glibc=36,
    pythons={"3.11": "/usr/bin/python3"},
    programs=frozenset(
        {
            *(program for need in possible_needs() for program in need.programs),
            "ip",
            "apt-get",
            "systemd",
            "ensurepip-3.11",
            "zoneinfo",
            "certificates",
        }
    ),
    free_bytes=10 << 30,
)


def links(**addresses):
    return {link: list(map(ip_interface, text.split())) for link, text in addresses.items()}


def facts_of(number, **facts):
    own = {"hostname": f"host-{number}", "machine_id": str(number), "addresses": links(eth0=f"192.0.2.{number}/24")}
    return replace(CLEAN, **(own | facts))


def host(number, roles=("node",), node_ip=(), **facts):
    return Host(Target(f"host-{number}", roles=roles, node_ip=node_ip), None, facts_of(number, **facts))
