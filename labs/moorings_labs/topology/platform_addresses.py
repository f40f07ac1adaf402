"""The addresses that machines have on a platform, in place of those of the lab's subnet. Pure."""

from __future__ import annotations

from dataclasses import replace

from moorings_core.ports.topology import MAIN_SWITCH
from moorings_labs.layout import Layout
from moorings_labs.platform_record import Nic, Platform

from .model import Link, Topology

GCE_MTU = 1460
"""The default of a VPC network. Source: Google Cloud's "Maximum transmission unit\""""


def applied(topology: Topology, layout: Layout, platform: Platform) -> Topology:
    """Return a lab's topology with the platform's addresses and gateways."""
    nics = {name: machine.nic for name, machine in platform.machines.items() if machine.nic}
    if platform.like == "gce":  # Google's DHCP server hands out a /32 and a host route to the gateway
        gateway = f"{layout.address(1)}/24"
        instances = (device for device in topology.of_kind("node", "host") if not device.site)
        nics = {device.name: Nic(f"{topology.address(device.name)}/32", gateway, GCE_MTU) for device in instances} | nics

    def with_nic(link: Link) -> Link:
        end = link.ends[0]
        if end.device in nics and end.name == "eth0":
            end = replace(end, addresses=(nics[end.device].address,), mtu=nics[end.device].mtu)
        is_isolated = platform.is_cloud and end.name == "eth0" and link.ends[1].device == MAIN_SWITCH
        return replace(link, ends=(end, replace(link.ends[1], is_isolated=is_isolated)))

    devices = (
        replace(device, gateway=nics[device.name].gateway.partition("/")[0]) if device.name in nics else device
        for device in topology.devices
    )
    return replace(topology, devices=tuple(devices), links=tuple(map(with_nic, topology.links)))
