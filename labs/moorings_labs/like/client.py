"""The client outside: the user's workstation, with an SSH key and credentials that are valid only in the lab."""

import os
from ipaddress import ip_address, ip_network

from moorings_core.ports.machines import MachinesConfig, SshConfig
from moorings_labs.layout import Layout
from moorings_labs.node import seed
from moorings_labs.node.platform_commands import HOME
from moorings_labs.platform_record import CLIENT, BareMachine, Nic

GATEWAY = "203.0.113.1/24"
ADDRESS = "203.0.113.2"
"""Reserved for documentation: RFC 5737"""


def machine(machines: MachinesConfig) -> BareMachine:
    """Return the client, at an address that `machines.allowFrom` admits."""
    ranges = [network for network in map(ip_network, machines.allow_from) if network.version == 4]
    if not ranges or any(ip_address(ADDRESS) in network for network in ranges):
        return BareMachine(CLIENT, Nic(f"{ADDRESS}/24", GATEWAY))
    return BareMachine(CLIENT, Nic(f"{ranges[0][min(2, ranges[0].num_addresses - 1)]}/32", GATEWAY))


def write_key(layout: Layout, ssh: SshConfig) -> str:
    """Give the client a key, also under the name that the cluster file has for the user's own. Return the public part."""
    private = seed.directory(layout, CLIENT) / f"root{HOME}/.ssh/id_ed25519"
    public = seed.key_pair(private)
    if ssh.identity_file:
        seed.add_file(layout, CLIENT, inside(ssh.identity_file), private.read_text(), 0o600)
        seed.add_file(layout, CLIENT, f"{inside(ssh.identity_file)}.pub", f"{public}\n")
    return public


def inside(path: str) -> str:
    """Return what a path of the cluster file means on the client."""
    return os.path.abspath(f"{HOME}{path[1:]}" if path.startswith("~/") else path)
