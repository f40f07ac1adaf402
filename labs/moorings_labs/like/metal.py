"""The bare hosts of an empty lab like metal: those that a cluster file lists, at its addresses, or some in the lab's subnet."""

import re
from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network, ip_address

from moorings_core.ports.machines import HostConfig, MachinesConfig
from moorings_labs.lab import Lab, LabError
from moorings_labs.node import seed
from moorings_labs.platform_record import CLIENT, BareMachine, Nic

from . import client

USER = "admin"


def default_hosts(count: int) -> tuple[HostConfig, ...]:
    """Return host-1 and so on."""
    return tuple(HostConfig(f"host-{number}") for number in range(1, count + 1))


def machines(hosts: Sequence[HostConfig]) -> dict[str, BareMachine]:
    """Return a machine for each host, by name, in the hosts' order. Raises LabError."""
    addresses = list(map(_address, hosts))
    names = [_name(host, number) for number, host in enumerate(hosts, 1)]
    if repeated := [name for name in names if [CLIENT, *names].count(name) > 1]:
        raise LabError(f"machines.hosts: the lab would have two machines called {repeated[0]}: give the host another `name`")
    nics = [_nic(address, addresses) if address else None for address in addresses]
    return {name: BareMachine(name, nic, host.ceph_disks) for name, nic, host in zip(names, nics, hosts, strict=True)}


def write_access(lab: Lab, config: MachinesConfig, public_key: str) -> None:
    """Let the client log in to each host, and know its host key."""
    layout = lab.layout
    port = config.ssh.port or 22
    user = config.ssh.user or USER
    entries = []
    known_hosts = []
    for host, name in zip(config.hosts, machines(config.hosts), strict=True):
        address = lab.addresses[name]
        seed.set_users(layout, name, {user: [public_key]})
        seed.add_file(layout, name, "/etc/ssh/sshd_config.d/port.conf", f"Port {port}\n")
        entries.append(f"Host {host.address} {name} {address}\n    HostName {address}\n    User {user}\n    Port {port}\n")
        known_hosts.append(f"{address if port == 22 else f'[{address}]:{port}'} {seed.host_key(layout, name)}\n")
    for path in {"~/.ssh/config", config.ssh.config_file} - {""}:
        seed.add_file(layout, CLIENT, client.inside(path), "".join(entries))
    for path in {"~/.ssh/known_hosts", config.ssh.known_hosts_file} - {""}:
        seed.add_file(layout, CLIENT, client.inside(path), "".join(known_hosts))


def _name(host: HostConfig, number: int) -> str:
    label = host.address.partition(".")[0].lower()
    return host.name or (label if re.fullmatch(r"[a-z]([a-z0-9-]{0,38}[a-z0-9])?", label) else f"host-{number}")


def _address(host: HostConfig) -> IPv4Address | None:
    """A host has one interface. With a `nodeIP` that is its address, and the client's SSH configuration leads there."""
    for text in (*host.node_ip, host.address):
        try:
            address = ip_address(text)
        except ValueError:
            continue
        if isinstance(address, IPv4Address):
            is_special = address.is_loopback or address.is_link_local or address.is_multicast or address.is_reserved
            if is_special or address.packed[3] in (0, 255) or text in (client.ADDRESS, client.GATEWAY.partition("/")[0]):
                raise LabError(f"machines.hosts: a lab's host can't have the address {text}: rehearse with another one")
            return address
    return None


def _nic(address: IPv4Address, taken: Sequence[IPv4Address | None]) -> Nic:
    gateway = next(candidate for candidate in IPv4Network((address, 24), strict=False).hosts() if candidate not in taken)
    return Nic(f"{address}/24", f"{gateway}/24")
