"""Refuses a `server.address` that another device answers for. Announcing it would take that device off the network, even a router.

A datagram to the discard port makes the kernel resolve the address, which works through any firewall for IP. Source: ip-neighbour(8).
"""

from collections.abc import Sequence
from ipaddress import ip_address

from .errors import Refused
from .hosts import Host, servers_of

PROBE = """\
ip neighbour flush to {address}
bash -c 'echo > /dev/udp/{address}/9' 2>/dev/null || true
sleep 1
ip neighbour show to {address} nud reachable | sed -n 's/.* lladdr \\([^ ]*\\).*/\\1/p'
"""


async def require_free(address: str, hosts: Sequence[Host]) -> None:
    """Raise Refused if a device has the address, and it is none of the cluster's hosts. Raises ScriptFailed."""
    servers = servers_of(hosts)
    if not address or not servers or any(_has_lease(host, address) for host in servers):
        return
    hardware = (await servers[0].connection.read(PROBE.format(address=address))).split()
    if not hardware:
        return
    for host in hosts:  # one may have been elected since its facts were read
        if await host.connection.read(f"ip -o address show dev lo to {address}\n"):
            return
    raise Refused(f"server.address {address} is in use by the device {hardware[0]}, as {servers[0].name} sees it: choose a free address")


def _has_lease(host: Host, address: str) -> bool:
    return any(interface.ip == ip_address(address) for interface in host.facts.addresses.get("lo", ()))
