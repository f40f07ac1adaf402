"""What preflight needs to know of a host, read by one shell script that needs neither moorings nor Python there."""

import json
import re
import shlex
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Interface, IPv4Network, IPv6Interface, IPv6Network, ip_interface, ip_network

from moorings_core.clusters.bundles.platforms import PYTHONS, Platform
from moorings_core.config import installation
from moorings_core.kernel import cgroup_tree
from moorings_core.kubernetes.store import active_store
from moorings_core.volumes.volume_backups import COPIED_RESTIC

from .apt import UNFINISHED_PACKAGES
from .membership import CEPH_RECORD, CURRENT, FINISHED, RECORD, RELEASES, Membership
from .packages import possible_needs
from .ssh import Connection, ScriptFailed

ETCD_DATA = "/var/lib/moorings-etcd"
TCP_LISTEN = "0A"
DNS_PORT = 53
SCRIPT = f"""\
set +e; exec 2>/dev/null
section() {{ printf '\\n@@ %s\\n' "$1"; }}
section clock; date +%s
section hostname; uname -n
section architecture; uname -m
section machine-id; cat /etc/machine-id
section boot-id; cat /proc/sys/kernel/random/boot_id
section system; (. /etc/os-release; echo "$ID ${{VERSION_ID:-}}")
section glibc; getconf GNU_LIBC_VERSION
section pythons
for name in python3 {" ".join(f"python{version}" for version in reversed(PYTHONS))}; do
  path=$(command -v $name) && "$path" -ISc 'import sys; print("%d.%d" % sys.version_info[:2], sys.argv[1])' "$path"
done
section programs
for name in $programs ip apt-get dockerd; do command -v $name >/dev/null && echo $name; done
for name in $packages; do test "$(dpkg-query -Wf '${{db:Status-Status}}' $name)" = installed && echo package-$name; done
for name in python3 {" ".join(f"python{version}" for version in PYTHONS)}; do
  for module in ensurepip $python_modules; do
    $name -Ic 'import importlib.util as u, sys
u.find_spec(sys.argv[1]) and print("%s-%d.%d" % (sys.argv[1], *sys.version_info[:2]))' $module
  done
done
test -d /usr/share/zoneinfo && echo zoneinfo
test -n "$(ls /etc/ssl/certs)" && echo certificates
test -d /run/systemd/system && echo systemd
section unfinished-packages; {UNFINISHED_PACKAGES}
section missing-modules
test -e "/lib/modules/$(uname -r)/modules.dep" && command -v modprobe >/dev/null && for name in $kernel_modules; do
  test -d /sys/module/$name || modprobe --dry-run --quiet $name || echo $name
done
section addresses; ip -j address show up
section routes; ip -j route
section routes6; ip -6 -j route
section tcp; cat /proc/net/tcp /proc/net/tcp6 | grep ' {TCP_LISTEN} '
section udp; cat /proc/net/udp /proc/net/udp6
section swap; tail -n +2 /proc/swaps
section cgroups; {cgroup_tree.LISTING}
section writable-cgroups; ({cgroup_tree.IS_WRITABLE}) && echo yes
section free; df -Pk /opt | tail -n 1
section cni; ls /etc/cni/net.d
section cri; grep -E '^[[:space:]]*disabled_plugins.*(cri)' /etc/containerd/config.toml
section firewalls
ufw status | grep -q '^Status: active' && echo ufw
firewall-cmd --state >/dev/null && echo firewalld
nft list chains | grep -q 'hook input.*policy drop' && echo nftables
test -s /proc/net/ip_tables_names && iptables-legacy -S INPUT | grep -q 'INPUT DROP' && echo iptables-legacy
section units; cd {installation.UNITS} && grep -H '^ExecStart=' moorings-server.service moorings-agent.service moorings-etcd.service
section active; for role in server agent etcd; do systemctl is-active --quiet moorings-$role.service && echo $role; done
section data
test -e {installation.SERVER_DATA}/pki/ca.crt && echo server
test -e {ETCD_DATA}/member/wal && echo etcd
test -e /etc/moorings/kubeconfig && echo agent
section store; cat {installation.SERVER_DATA}/{active_store.FILE}
section membership; cat {RECORD}
section ceph-owner; cat {CEPH_RECORD}
section ceph-daemons; ls -d /var/lib/ceph/*/ceph-*
section releases; cd {RELEASES} && ls -d */complete
section current; readlink {CURRENT}
section restic; sha256sum {COPIED_RESTIC}
section finished; cd {FINISHED} && grep -H . *
true
"""


@dataclass(frozen=True, slots=True)
class HostFacts:
    """A role is "server", "agent" or "etcd"."""

    hostname: str = ""
    architecture: str = ""
    machine_id: str = ""
    boot_id: str = ""
    system: str = ""
    """ID and VERSION_ID of os-release(5), such as "debian 12\""""
    glibc: int = 0
    """Its minor version; 0 for another C library"""
    pythons: Mapping[str, str] = field(default_factory=dict)
    """Paths by version, the default one first"""
    programs: frozenset[str] = frozenset()
    clock_offset: float = 0
    """Seconds by which its clock is at least ahead of this machine's; negative: behind"""
    addresses: Mapping[str, list[IPv4Interface | IPv6Interface]] = field(default_factory=dict)
    """Permanent global addresses by link"""
    routes: Mapping[str, list[IPv4Network | IPv6Network]] = field(default_factory=dict)
    ports: frozenset[str] = frozenset()
    """In use, such as "TCP 6443\""""
    has_swap: bool = False
    free_bytes: int = 0
    cni_files: tuple[str, ...] = ()
    is_cri_disabled: bool = False
    firewalls: tuple[str, ...] = ()
    units: Mapping[str, str] = field(default_factory=dict)
    """The release that each installed role's unit starts; "" for a program elsewhere"""
    active: frozenset[str] = frozenset()
    data: frozenset[str] = frozenset()
    """The roles that have left keys or data"""
    store: active_store.ActiveStore | None = None
    """What its server has recorded; None also if that is damaged"""
    membership: Membership | None = None
    releases: frozenset[str] = frozenset()
    current: str = ""
    finished: Mapping[str, str] = field(default_factory=dict)
    restic: str = ""
    """The SHA-256 of its copy of machines.restic"""
    missing_modules: frozenset[str] = frozenset()
    """Of its kernel; none if that can't be told"""
    unfinished_packages: frozenset[str] = frozenset()
    """Their programs may be there, but dpkg has not configured them"""
    cgroup_problem: str = ""
    """Why containers can't get cgroups"""
    ceph_owner: Membership | None = None
    """The cluster for which moorings has set up Ceph there"""
    has_ceph_daemons: bool = False

    @property
    def stored_cluster(self) -> str:
        """The UID of the cluster in its server's store."""
        return self.store.cluster if self.store else ""

    @property
    def platform(self) -> Platform | None:
        """What its wheels have to be built for; None without a supported Python."""
        version = next((version for version in self.pythons if version in PYTHONS), None)
        return Platform(version, self.architecture, self.glibc) if version else None


async def read_facts(connection: Connection) -> HostFacts:
    """Raises ScriptFailed, UnknownFormat."""
    before = time.time()
    output = await connection.read(_wanted() + SCRIPT)
    try:
        return parse(output, before, time.time())
    except (ValueError, LookupError) as error:
        raise ScriptFailed(f"its state can't be read: {error}") from error


def parse(output: str, before: float, after: float) -> HostFacts:
    """Read the script's output; it ran between two times of this machine's clock. Raises ValueError, LookupError, UnknownFormat."""
    parts = re.split(r"^@@ (\S+)$", output, flags=re.MULTILINE)
    text = {name: content.strip() for name, content in zip(parts[1::2], parts[2::2], strict=True)}
    lines = {name: content.splitlines() for name, content in text.items()}
    clock = int(text["clock"])
    units = dict(re.findall(rf"^moorings-(\w+)\.service:ExecStart=(?:{RELEASES}/([^/]+))?", text["units"], re.MULTILINE))
    finished = dict(line.split(":", 1) for line in lines["finished"])
    return HostFacts(
        hostname=text["hostname"],
        architecture=text["architecture"],
        machine_id=text["machine-id"],
        boot_id=text["boot-id"],
        system=text["system"],
        glibc=int(text["glibc"].split(".")[1]) if text["glibc"] else 0,
        pythons=_pythons(lines["pythons"]),
        programs=frozenset(lines["programs"]),
        missing_modules=frozenset(lines["missing-modules"]),
        unfinished_packages=frozenset(lines["unfinished-packages"]),
        clock_offset=max(clock - after, 0) + min(clock + 1 - before, 0),
        addresses=dict(_addresses(text["addresses"])),
        routes=_routes(text["routes"], text["routes6"]),
        ports=frozenset((*_ports("TCP", lines["tcp"]), *_ports("UDP", lines["udp"]))),
        cgroup_problem=cgroup_tree.problem(text["cgroups"], is_writable=bool(text["writable-cgroups"])),
        has_swap=bool(text["swap"]),
        free_bytes=int(text["free"].split()[-3]) << 10 if text["free"] else 0,
        cni_files=tuple(lines["cni"]),
        is_cri_disabled=bool(text["cri"]),
        firewalls=tuple(lines["firewalls"]),
        units=units,
        active=frozenset(lines["active"]),
        data=frozenset(lines["data"]),
        store=_store(text["store"]),
        membership=Membership.loads(text["membership"]) if text["membership"] else None,
        ceph_owner=Membership.loads(text["ceph-owner"], CEPH_RECORD) if text["ceph-owner"] else None,
        has_ceph_daemons=bool(text["ceph-daemons"]),
        releases=frozenset(line.removesuffix("/complete") for line in lines["releases"]),
        current=text["current"].rpartition("/")[2],
        restic=text["restic"].partition(" ")[0],
        finished={role: digest for role, digest in finished.items() if role in units},  # `moorings uninstall` leaves these notes
    )


def _wanted() -> str:
    """Return the variables that tell the script what to look for."""
    needs = possible_needs()
    variables = {
        "programs": {program for need in needs for program in need.programs},
        "packages": {package for need in needs if not need.programs for package in need.packages},
        "python_modules": {need.python_module for need in needs if need.packages},
        "kernel_modules": {need.kernel_module for need in needs},
    }
    return "".join(f"{name}={shlex.quote(' '.join(sorted(words)))}\n" for name, words in variables.items())


def _store(text: str) -> active_store.ActiveStore | None:
    try:
        return active_store.ActiveStore(**json.loads(text))
    except (ValueError, TypeError):
        return None


def _pythons(lines: list[str]) -> dict[str, str]:
    paths: dict[str, str] = {}
    for line in lines:
        paths.setdefault(*line.split(" ", 1))
    return paths


def _addresses(listing: str) -> Iterator[tuple[str, list[IPv4Interface | IPv6Interface]]]:
    for link in json.loads(listing or "[]"):
        usable = [entry for entry in link.get("addr_info", ()) if entry.get("scope") == "global" and not entry.get("temporary")]
        if usable:
            yield link["ifname"], [ip_interface(f"{entry['local']}/{entry['prefixlen']}") for entry in usable]


def _routes(*listings: str) -> dict[str, list[IPv4Network | IPv6Network]]:
    routes: dict[str, list[IPv4Network | IPv6Network]] = {}
    for route in (route for listing in listings for route in json.loads(listing or "[]")):
        if route["dst"] != "default" and "dev" in route:
            routes.setdefault(route["dev"], []).append(ip_network(route["dst"], strict=False))
    return routes


def _ports(protocol: str, rows: list[str]) -> Iterator[str]:
    """DNS counts only on all addresses: systemd-resolved and libvirt have theirs on ones of their own.

    Source: the kernel's Documentation/networking/proc_net_tcp.rst.
    """
    for row in rows:
        if local := re.match(r"\s*\d+: ([0-9A-F]+):([0-9A-F]{4}) ", row):
            address, port = (int(number, 16) for number in local.groups())
            if port != DNS_PORT or not address:
                yield f"{protocol} {port}"
