"""A cluster's own network: NAT on one hypervisor, where DHCP always gives a machine the same address.

Machines have addresses in the first half of the range; the second is left for Services. Source: libvirt.org/formatnetwork.html.
"""

from __future__ import annotations

import hashlib
import threading
from ipaddress import IPv4Network
from typing import Any
from xml.etree import ElementTree
from xml.sax.saxutils import escape, quoteattr

from moorings_cloud.engine.errors import ForeignResource, InvalidConfiguration, QuotaExceeded
from moorings_cloud.libvirt.connection import Hypervisor
from moorings_cloud.libvirt.domains import OWNER


class OwnNetwork:
    """The network of one cluster on one hypervisor. All methods raise CloudError."""

    def __init__(self, hypervisor: Hypervisor, name: str, uid: str) -> None:
        self._hypervisor = hypervisor
        self.name = name
        self._uid = uid
        self._reserving = threading.Lock()

    def exists(self) -> bool:
        """Whether the hypervisor has the cluster's network."""
        return self._read() is not None

    def check(self, cidr: IPv4Network) -> None:
        """Raise an error if a foreign network has the name, or the network has another range."""
        if (definition := self._read()) is None:
            if self._hypervisor.call(self._look_up) is not None:
                raise ForeignResource(
                    f"network {self.name} on {self._hypervisor.name} was not created by this cluster: choose another name"
                )
        elif _range(definition) != cidr:
            raise InvalidConfiguration(f"machines.parameters.networkRange: the network has {_range(definition)}, which can't change")

    def ensure(self, cidr: IPv4Network) -> None:
        """Define and start the network. One that has never started, as with a range that is in use, is not kept."""

        def work(connection: Any) -> None:
            known = self._look_up(connection)
            network = known or connection.networkDefineXML(self._xml(cidr))
            try:
                if not network.isActive():
                    network.create()
            except Exception:
                if known is None:
                    network.undefine()
                raise
            network.setAutostart(1)

        self.check(cidr)
        self._hypervisor.call(work)

    def delete(self) -> None:
        """Delete the network if it is the cluster's."""

        def work(connection: Any) -> None:
            if network := self._look_up(connection):
                if network.isActive():
                    network.destroy()
                network.undefine()

        if self.exists():
            self._hypervisor.call(work)

    def mac(self, machine: str) -> str:
        """Return a machine's hardware address: locally administered, and the same for every machine of that name."""
        return "52:" + hashlib.sha256(f"{self._uid}/{machine}".encode()).digest()[:5].hex(":")

    def addresses(self) -> dict[str, str]:
        """Return the reserved addresses by machine."""
        definition = self._read()
        return {} if definition is None else {host.get("name", ""): host.get("ip", "") for host in definition.iterfind("ip/dhcp/host")}

    def reserve(self, machine: str, cidr: IPv4Network) -> None:
        """Reserve the lowest free address for a machine, unless it has one."""
        with self._reserving:
            taken = self.addresses()
            if machine not in taken:
                unavailable = {*taken.values(), *self._leased_to_others(machine)}
                candidates = (str(cidr[index]) for index in range(2, cidr.num_addresses // 2))
                address = next((address for address in candidates if address not in unavailable), "")
                if not address:
                    raise QuotaExceeded(f"the network {self.name} has no address left for {machine}: {cidr} is too small")
                self._update("ADD_LAST", machine, address)

    def release(self, machine: str) -> None:
        """Take a machine's reservation away."""
        with self._reserving:
            if address := self.addresses().get(machine):
                self._update("DELETE", machine, address)

    def _leased_to_others(self, machine: str) -> list[str]:
        """A deleted machine's lease can last another hour, and until then dnsmasq offers its address to no other (its src/rfc2131.c)."""
        leases = self._hypervisor.call(lambda connection: connection.networkLookupByName(self.name).DHCPLeases())
        return [lease["ipaddr"] for lease in leases if lease["mac"] != self.mac(machine)]

    def _update(self, command: str, machine: str, address: str) -> None:
        def work(connection: Any) -> None:
            import libvirt

            network = connection.networkLookupByName(self.name)
            flags = libvirt.VIR_NETWORK_UPDATE_AFFECT_CONFIG | (libvirt.VIR_NETWORK_UPDATE_AFFECT_LIVE if network.isActive() else 0)
            host = f"<host mac='{self.mac(machine)}' name={quoteattr(machine)} ip='{address}'/>"
            network.update(
                getattr(libvirt, f"VIR_NETWORK_UPDATE_COMMAND_{command}"), libvirt.VIR_NETWORK_SECTION_IP_DHCP_HOST, -1, host, flags
            )

        self._hypervisor.call(work, repeat=False)

    def _xml(self, cidr: IPv4Network) -> str:
        owner = f"<metadata><moorings:network xmlns:moorings='{OWNER}' cluster={quoteattr(self._uid)}/></metadata>"
        addresses = f"<ip address='{cidr[1]}' prefix='{cidr.prefixlen}'><dhcp/></ip>"
        return f"<network><name>{escape(self.name)}</name>{owner}<forward mode='nat'/><bridge stp='off'/>{addresses}</network>"

    def _look_up(self, connection: Any) -> Any:
        return next((network for network in connection.listAllNetworks() if network.name() == self.name), None)

    def _read(self) -> ElementTree.Element | None:
        text = self._hypervisor.call(lambda connection: (network := self._look_up(connection)) and network.XMLDesc())
        definition = ElementTree.fromstring(text) if text else None
        owner = None if definition is None else definition.find(f"metadata/{{{OWNER}}}network")
        return definition if owner is not None and owner.get("cluster") == self._uid else None


def _range(definition: ElementTree.Element) -> IPv4Network:
    ip = next(definition.iterfind("ip"))
    return IPv4Network(f"{ip.get('address')}/{ip.get('prefix') or ip.get('netmask')}", strict=False)
