"""The client outside: the user's workstation, with an SSH key and credentials that are valid only in the lab."""

import os
import sys
from collections.abc import Mapping, Sequence
from ipaddress import ip_address, ip_network
from pathlib import Path

from moorings_cloud.allow_from import REHEARSAL
from moorings_core.base.component_helpers.probe_pods import LAB_IMAGE
from moorings_core.ports.machines import MachinesConfig, SshConfig
from moorings_labs.layout import Layout
from moorings_labs.node import platform_environment, seed
from moorings_labs.node.node_files import NodePlan
from moorings_labs.platform_record import CLIENT, BareMachine, Nic

GATEWAY = "203.0.113.1/24"
ADDRESS = "203.0.113.2"
"""Reserved for documentation: RFC 5737"""
HOME = "/root"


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


def prepare_command(plan: NodePlan, words: Sequence[str], given: Mapping[str, str]) -> tuple[list[str], dict[str, str]]:
    """Return the command to run on a platform's machine, and its environment, which lacks the caller's credentials.

    On the client it finds moorings and kubectl, and starts in the caller's directory.
    """
    environment = platform_environment.inherited(given) | (plan.environment or {})
    if plan.is_bare:
        environment["HOME"] = HOME
    if plan.node.name != CLIENT:
        return ["env", f"PATH={seed.PATH}", *words] if plan.is_bare else list(words), environment
    path = os.pathsep.join((str(Path(sys.executable).parent), environment["PATH"], seed.PATH))
    variables = [f"PATH={path}", f"MOORINGS_CHECK_IMAGE={LAB_IMAGE}", f"{REHEARSAL}=1"]
    return ["env", *variables, "sh", "-c", 'cd "$0" 2>/dev/null || cd; exec "$@"', os.getcwd(), *words], environment
