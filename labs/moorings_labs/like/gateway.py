"""The switch's namespace as the platform's router."""

from collections.abc import Iterable

from moorings_core.base import programs
from moorings_labs.lab import Lab
from moorings_labs.layout import Layout
from moorings_labs.networking.network import NETNS, NetworkError
from moorings_labs.topology.model import BRIDGE

SYSCTLS = (
    "net.ipv4.ip_forward=1",
    "net.ipv4.fib_multipath_hash_policy=1",
    *(f"net.ipv4.conf.{link}.{name}=0" for link in ("all", BRIDGE) for name in ("rp_filter", "send_redirects")),
)
CLOUD_SYSCTLS = (
    f"net.ipv4.conf.{BRIDGE}.proxy_arp_pvlan=1",
    f"net.ipv4.neigh.{BRIDGE}.proxy_delay=0",
    "net.bridge.bridge-nf-call-iptables=0",
)
"""A cloud's ports are isolated: the router answers ARP for neighbours (RFC 3069), so that all their packets pass its firewall"""


def connect(lab: Lab) -> None:
    """Give the router the gateway address of each machine, and a route to it. Raises NetworkError."""
    nics = [machine.nic for machine in (lab.platform.machines.values() if lab.platform else ()) if machine.nic]
    run(lab.layout, "sysctl", "-qew", *SYSCTLS, *(CLOUD_SYSCTLS if lab.platform and lab.platform.is_cloud else ()))
    addresses = {f"address replace {nic.gateway} dev {BRIDGE}" for nic in nics}
    batch(lab.layout, [*addresses, *(f"route replace {nic.ip} dev {BRIDGE}" for nic in nics)])


def batch(layout: Layout, lines: Iterable[str], namespace: str = "") -> None:
    """Run commands of ip(8) in the router, or in another namespace. Raises NetworkError."""
    if text := "\n".join(lines):
        run(layout, "ip", "-batch", "-", text=text, namespace=namespace)


def run(layout: Layout, *command: str, text: str = "", namespace: str = "") -> str:
    """Run a program in the router, or in another namespace, and return its output. Raises NetworkError."""
    entry = ["nsenter", f"--net={NETNS / (namespace or layout.switch)}"]
    done = programs.run([*entry, *command], input=text.encode(), timeout=60, check=False)
    if done.returncode:
        raise NetworkError(f"{' '.join(command)}: {done.stderr.strip()}\n{text}")
    return done.stdout
