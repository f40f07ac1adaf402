"""The preflight checks that concern one host. Each message says what to do. Pure."""

from collections.abc import Iterator
from ipaddress import ip_address, ip_network

from moorings_core.base.values import names
from moorings_core.clusters.bundles.platforms import ARCHITECTURES, OLDEST_GLIBC, PYTHONS
from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_core.config.shared_address import HEARTBEAT_PORT
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.findings import Finding, Verdict
from moorings_core.ports.machines import MAX_NODE_NAME
from moorings_core.ports.proxy import HEALTH_PORT

from .cluster_text import ETCD_CLIENT_PORT, ETCD_PEER_PORT
from .host_facts import DNS_PORT
from .hosts import Host
from .packages import CEPH_ROLE, host_needs, missing_packages

AREA = "hosts"
CLOCK_WARNING_SECONDS = 5
CLOCK_ERROR_SECONDS = 300
"""Certificates that a cluster signs are valid from five minutes ago"""
NEEDED_BYTES = 1 << 30
OWN_CNI_FILE = "10-moorings.conflist"
FIRST_WITH_PYTHON = {"debian": 12, "ubuntu": 23}
"""The first versions whose python3 is at least 3.11"""


def obstacle(text: str) -> Finding:
    """Return a finding that stops the command before any host is changed."""
    return Finding.failed(AREA, text)


def warning(text: str) -> Finding:
    """Return a finding that lets the command go on."""
    return Finding(AREA, text, verdict=Verdict.WARNING)


def check_host(config: ClusterConfig, host: Host) -> Iterator[Finding]:
    """Yield what is in the way on a host. What only matters for a first installation is not checked again."""
    yield from check_platform(config, host)
    if names.subdomain(host.name) or len(host.name) > MAX_NODE_NAME or host.name.partition(".")[0] == "localhost":
        yield obstacle(f"its host name {host.name!r} is not a valid node name: give it a `name` in the file")
    yield from _clock(host)
    yield from dict.fromkeys(_unmet_needs(config, host))
    yield from _ports(config, host)
    yield from _shared_address(config, host)
    if host.is_node and "agent" not in host.facts.units:
        yield from _runtime(config, host)
        yield from _ranges(config, host)
    if host.facts.firewalls and not host.is_installed:
        ports = ", ".join(port for role in host.units(config) for port in _ports_of(config, role))
        advice = f"admit {ports} from the other hosts and the pods, and forwarding for the pod ranges (see docs/guides/clusters.md)"
        yield warning(f"it has a firewall ({host.facts.firewalls[0]}): {advice}")


def check_platform(config: ClusterConfig, host: Host) -> Iterator[Finding]:
    """Yield why moorings and its packages can't be installed."""
    facts = host.facts
    if facts.architecture not in ARCHITECTURES:
        yield obstacle(f"its architecture is {facts.architecture}: moorings runs on {' and '.join(ARCHITECTURES)}")
    if facts.glibc < OLDEST_GLIBC:
        yield obstacle(f"it needs glibc 2.{OLDEST_GLIBC} or later: use Debian 12, Ubuntu 24.04 or a later release")
    if "systemd" not in facts.programs:
        yield obstacle("systemd does not run on it: use `moorings install --foreground` there (see docs/guides/install.md)")
    if "ip" not in facts.programs:
        yield obstacle("its addresses can't be read: install iproute2")
    if facts.platform is None and not _can_get_python(facts.system):
        has = f"Python {', '.join(facts.pythons)}" if facts.pythons else "no Python"
        yield obstacle(f"it has {has}, and moorings needs {PYTHONS[0]} to {PYTHONS[-1]}: install one, or use Debian 12 or Ubuntu 24.04")
    elif "apt-get" not in facts.programs and (packages := packages_for(config, host)):
        yield obstacle(f"it has no apt-get: install the equivalents of the Debian packages {', '.join(packages)}")
    if facts.free_bytes < NEEDED_BYTES and not facts.releases:
        yield obstacle(f"/opt has {facts.free_bytes >> 20} MiB free, and needs {NEEDED_BYTES >> 20}: free some space")


def packages_for(config: ClusterConfig, host: Host) -> list[str]:
    """Return the packages that will be installed."""
    facts = host.facts
    python = facts.platform.python if facts.platform else ""
    roles = (*host.target.roles, CEPH_ROLE) if host.target.ceph_disks else host.target.roles
    return missing_packages(config, roles, facts.programs, python, facts.unfinished_packages)


def _unmet_needs(config: ClusterConfig, host: Host) -> Iterator[Finding]:
    """Yield what the backends need and no package brings. A backend may be meant for only some hosts, so these are warnings."""
    facts = host.facts
    for need in host_needs(config, host.target.roles):
        fallback = need.fallback.programs if need.fallback else ()
        if need.kernel_module in facts.missing_modules and not (fallback and set(fallback).issubset(facts.programs)):
            advice = f"install {' and '.join(fallback) or 'a kernel that has it'}"
            yield warning(f"its kernel has no module {need.kernel_module}, which a backend needs: {advice}")
        for program in need.programs:
            if not need.packages and program not in facts.programs:
                yield warning(f"it has no {program}, which a backend needs and names no package for: install it")


def _can_get_python(system: str) -> bool:
    name, _, version = system.partition(" ")
    major = version.partition(".")[0]
    return name in FIRST_WITH_PYTHON and (not major.isdecimal() or int(major) >= FIRST_WITH_PYTHON[name])


def _clock(host: Host) -> Iterator[Finding]:
    offset = host.facts.clock_offset
    if abs(offset) > CLOCK_WARNING_SECONDS:
        text = f"its clock is {abs(offset):.0f} s {'ahead of' if offset > 0 else 'behind'} this machine's"
        finding = obstacle if abs(offset) > CLOCK_ERROR_SECONDS else warning
        yield finding(f"{text}: synchronize both (timedatectl set-ntp true)")


def _shared_address(config: ClusterConfig, host: Host) -> Iterator[Finding]:
    if not config.server.address or "ip" not in host.facts.programs:
        return
    address = ip_address(config.server.address)
    own = [interface for link, interfaces in host.facts.addresses.items() if link != "lo" for interface in interfaces]
    if any(interface.ip == address for interface in own):
        yield obstacle(f"it has server.address {address} as its own: choose a free address")
    elif any(address in (interface.network[0], interface.network[-1]) for interface in own):
        yield obstacle(f"server.address {address} is the first or last address of its subnet, which no host can use: choose another")
    elif host.is_server and not any(address in interface.network for interface in own):
        subnets = ", ".join(sorted({str(interface.network) for interface in own}))
        yield obstacle(f"server.address {address} is in none of its subnets ({subnets}): all servers have to share the link that has it")


def _ports_of(config: ClusterConfig, role: str) -> list[str]:
    if role == "server":
        return [f"TCP {config.server.port}", *([f"UDP {HEARTBEAT_PORT}"] if config.server.address else [])]
    if role == "etcd":
        return [f"TCP {ETCD_CLIENT_PORT}", f"TCP {ETCD_PEER_PORT}"]
    proxy = [] if config.services.backend in EXTERNAL_NAMES else [f"TCP {HEALTH_PORT}"]
    dns = [] if config.services.dns.backend in EXTERNAL_NAMES else [f"TCP {DNS_PORT}", f"UDP {DNS_PORT}"]
    return [f"TCP {AGENT_PORT}", *proxy, *dns, *([f"UDP {port}"] if (port := config.network.tunnel_port) else [])]


def _ports(config: ClusterConfig, host: Host) -> Iterator[Finding]:
    needed = [port for role in host.units(config) if role not in host.facts.units for port in _ports_of(config, role)]
    if taken := [port for port in needed if port in host.facts.ports]:
        advice = "find the program with `ss -lntup` and remove it; a port without one belongs to a link (ip -d link; wg show)"
        yield obstacle(f"ports that moorings needs are in use ({', '.join(taken)}): {advice}")


def _runtime(config: ClusterConfig, host: Host) -> Iterator[Finding]:
    facts = host.facts
    if facts.cgroup_problem:
        yield obstacle(f"pods can't start on it, because {facts.cgroup_problem}")
    if facts.is_cri_disabled:
        advice = 'remove "cri" from disabled_plugins in /etc/containerd/config.toml, then `systemctl restart containerd`'
        yield obstacle(f"containerd's CRI plugin is disabled, as Docker's package leaves it: {advice}")
    if "dockerd" in facts.programs:
        yield warning("Docker is installed: it will share containerd with the pods, so restarting that affects both")
    earlier = [file for file in facts.cni_files if file.endswith((".conf", ".conflist", ".json")) and file < OWN_CNI_FILE]
    if earlier and config.network.backend not in EXTERNAL_NAMES:
        advice = "remove it, and reboot to clear that plugin's links and rules"
        yield obstacle(f"containerd would use another CNI plugin's /etc/cni/net.d/{earlier[0]}: {advice}")
    if facts.has_swap:
        yield warning("swap is on: where the kernel does not account for it, pods can exceed their limits (swapoff -a)")


def _ranges(config: ClusterConfig, host: Host) -> Iterator[Finding]:
    """A wider route, such as one to 10.0.0.0/8, loses only the addresses that the cluster takes from it."""
    addresses = [(link, entry.ip) for link, interfaces in host.facts.addresses.items() for entry in interfaces]
    routes = [(link, network) for link, networks in host.facts.routes.items() for network in networks]
    for path, cidrs in (("network.podCIDRs", config.network.pod_cidrs), ("services.CIDRs", config.services.cidrs)):
        for cidr in map(ip_network, cidrs):
            inside = [f"its address {address} on {link}" for link, address in addresses if address in cidr]
            overlaps = [(link, network) for link, network in routes if network.version == cidr.version and network.overlaps(cidr)]
            inside += [f"its route to {network} on {link}" for link, network in overlaps if network.prefixlen >= cidr.prefixlen]
            if inside:
                yield obstacle(f"{cidr} of {path} contains {inside[0]}: choose another range, or remove that link if it is a leftover")
            elif overlaps:
                link, network = overlaps[0]
                yield warning(f"{cidr} of {path} hides a part of {network}, which it reaches on {link}")
