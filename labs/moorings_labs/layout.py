"""Names, paths and state of a lab. The id makes names unique on the machine and short enough for interfaces and sockets."""

import hashlib
import json
import os
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import asdict, dataclass
from ipaddress import IPv4Address, IPv4Network, IPv6Address
from pathlib import Path

from moorings_core.base import atomic_files, release
from moorings_core.ports.cluster import LabNode
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.topology import TopologyConfig

ROOT = "MOORINGS_LAB_ROOT"
PREFIX = "moor"
TRIAL_LINK_PREFIX = f"{PREFIX}-t"
"""Of the link with which `doctor` tries the firewall. No lab's id begins with a t"""
DAEMON = ".egress"
"""The process of an open lab has a directory and a cgroup as if it were a node; no node can have this name"""
FAULT_KEEPER = ".faults"
"""Likewise the process that heals faults when they are due"""
SUBNETS = 200
"""Labs of state format 1 are numbered up to this, within FORMAT_1_RANGE"""
FORMAT_1_RANGE = IPv4Network("100.64.0.0/16")
DEFAULT_RANGES = ("198.19.128.0/17", "10.213.0.0/16", "172.27.0.0/16")
"""Tried in order. The first is reserved for tests (RFC 2544), so it hides no LAN. Tailscale drops all sources in 100.64.0.0/10"""
# The first node's place in the lab's subnet, and how many there are before those of balancers (see `load_balancer_pool`)
FIRST_NODE = 10
MAX_NODES = 190

FIRST_BALANCER = 200
LAST_BALANCER = 239


class NoSubnet(MooringsError):
    """Every subnet for labs is used."""


class NameTaken(MooringsError):
    """A lab's id is that of another lab: they would share namespaces, cgroups and sockets."""


class NotRoot(MooringsError):
    """Only root can read the state of labs."""


class BrokenState(MooringsError):
    """The state of a lab can't be read or is that of another lab; the text names the file."""


@dataclass(frozen=True, slots=True)
class Layout:
    """Where a lab is. number: the first 24 bits of its subnet; up to SUBNETS it stands for 100.64.NUMBER.0/24."""

    name: str
    number: int

    @property
    def id(self) -> str:
        """Four characters that no other lab here has."""
        return hashlib.sha256(self.name.encode()).hexdigest()[:4]

    @property
    def root(self) -> Path:
        """The lab's directory."""
        return root() / self.name

    @property
    def run(self) -> Path:
        """Sockets; short, because a socket's path has at most 107 bytes."""
        return Path("/run/moorings") / self.id

    @property
    def pki(self) -> Path:
        """Certificates, keys, kubeconfigs."""
        return self.root / "pki"

    @property
    def kubeconfig(self) -> Path:
        """The administrator's kubeconfig."""
        return self.root / "kubeconfig"

    @property
    def cluster_file(self) -> Path:
        """The cluster file that the lab was made from."""
        return self.root / "cluster.yaml"

    def migrate_cluster_file(self) -> None:
        """Make `cluster_file` the last file that was applied. An interrupted `up` of 0.2.0 leaves that under another name."""
        with suppress(FileNotFoundError):
            (self.root / "cluster.before.yaml").replace(self.cluster_file)

    @property
    def switch(self) -> str:
        """The name of the switch's network namespace."""
        return f"{PREFIX}-{self.id}-switch"

    @property
    def access_link(self) -> str:
        """The one interface in the machine's own namespace."""
        return f"{PREFIX}-{self.id}"

    @property
    def cgroup(self) -> str:
        """The lab's cgroup, below each hierarchy."""
        return f"{PREFIX}-{self.id}"

    def namespace(self, node: str) -> str:
        """Return the name of a node's network namespace."""
        return f"{PREFIX}-{self.id}-{node}"

    def node_root(self, node: str) -> Path:
        """Return a node's own directory, which outlives its power."""
        return self.root / "nodes" / node

    def disk_directory(self, node: str) -> Path:
        """Return where a node with a disk has its image, and the files that must be usable when that fails."""
        return self.root / "disks" / node

    def registries(self, node: str) -> Path:
        """Return the directory that says where the images of which registry come from, as containerd's hosts.toml do."""
        return self.node_root(node) / "registries"

    def node_run(self, node: str) -> Path:
        """Return the directory of a node's sockets."""
        return self.run / hashlib.sha256(node.encode()).hexdigest()[:4]

    @property
    def subnet(self) -> IPv4Network:
        """The subnet of the main switch."""
        return IPv4Network((self.address(0), 24))

    def address(self, position: int, segment: int = 0) -> str:
        """Return the address at a position in one of the lab's /24s: 1 the gateway, 254 the machine, nodes from 10 on."""
        base = FORMAT_1_RANGE.network_address if self.number <= SUBNETS else IPv4Address(0)
        return str(base + (self.number + segment << 8) + position)

    def address6(self, address: str) -> str:
        """Return the IPv6 address that goes with an IPv4 address of the lab; it is in a /64 of its own (RFC 4193)."""
        segment, position = divmod(int(IPv4Address(address)) - int(self.subnet.network_address), 256)
        return str(IPv6Address("fd6d:6f6f:7200::") + (self.number + segment << 64) + position)

    def prefix6(self, prefix: str) -> str:
        """As `address6`, for ADDRESS/LENGTH: a /24 becomes a /64, and a /31 a /127."""
        address, _, length = prefix.partition("/")
        return f"{self.address6(address)}/{int(length) + (40 if int(length) <= 24 else 96)}"

    def mac(self, address: str) -> str:
        """Return the MAC of the node with an address: the same after every power-off, so that neighbours keep what they know."""
        digest = hashlib.sha256(f"{self.name} {address}".encode()).digest()
        return (b"\x02" + digest[:5]).hex(":")


def root() -> Path:
    """Return the directory of all labs: root's, unless the user has one for rootless labs."""
    if ROOT not in os.environ and os.geteuid() and os.path.isdir(user_root()):
        return user_root()
    return Path(os.environ.get(ROOT, "/var/lib/moorings/labs"))


def user_root() -> Path:
    """Return the default directory of rootless labs."""
    return Path(os.environ.get("XDG_DATA_HOME") or os.path.expanduser("~/.local/share"), "moorings", "labs")


@dataclass(frozen=True, slots=True)
class State:
    """What is written before anything is done: the lab's number, and its nodes with their addresses."""

    name: str
    number: int
    nodes: tuple[tuple[str, str], ...]
    unnamed: bool = False
    """whether `up` was given no name: verbs without a name mean this lab"""
    incomplete: bool = False
    """whether no `up` has come to its end yet"""
    open_by_default: bool = False
    """whether the lab is open while its cluster file has no `lab.egress`"""
    prefix_length: int = 24
    devices: tuple[str, ...] = ()
    """its routers and further switches"""

    @property
    def block(self) -> IPv4Network:
        """The range of all its addresses."""
        return Layout(self.name, self.number).subnet.supernet(new_prefix=self.prefix_length)

    @property
    def namespaces(self) -> list[str]:
        """The names of all its network namespaces."""
        layout = Layout(self.name, self.number)
        return [layout.switch, *map(layout.namespace, (*self.devices, *dict(self.nodes)))]

    def save(self, layout: Layout) -> None:
        """Make the intent durable."""
        atomic_files.write(layout.root / "state.json", json.dumps(asdict(self) | {"format": release.FORMATS["lab"]}).encode())


def load(name: str) -> State | None:
    """Return the state of a lab, or None. Raises BrokenState, NotRoot."""
    if "/" in name or "\0" in name:
        return None  # no directory of its own
    file = root() / name / "state.json"
    try:
        raw = json.loads(file.read_text())
        release.require_format("lab", raw.get("format"), file)
        nodes = tuple((n, a) for n, a in raw["nodes"])
        flags = {flag: raw.get(flag, False) for flag in ("unnamed", "incomplete", "open_by_default")}
        state = State(
            raw["name"], raw["number"], nodes, **flags, prefix_length=raw.get("prefix_length", 24), devices=tuple(raw.get("devices", ()))
        )
    except (FileNotFoundError, NotADirectoryError):
        return None
    except PermissionError:
        raise NotRoot(f"only root can read {file}: try sudo") from None
    except release.UnknownFormat as error:
        raise BrokenState(str(error)) from None
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        raise BrokenState(f"{file} cannot be read ({error}): restore it, or remove what `moorings verify` lists of this lab") from None
    if state.name != name:
        raise BrokenState(f"{file} belongs to lab {state.name!r}, not {name!r}: a copied directory is not a lab; remove it by hand")
    return state


def all_labs() -> list[State]:
    """Return the labs that are there by name; those whose state cannot be read are left out."""
    found: list[State] = []
    for name in directories():
        try:
            state = load(name)
        except BrokenState:
            continue
        if state is not None:
            found.append(state)
    return found


def directories() -> list[str]:
    """Return the names of all directories that may be labs."""
    try:
        return sorted(entry.name for entry in root().iterdir() if not entry.name.startswith(".") and entry.is_dir())
    except FileNotFoundError:
        return []


def has_own_directory(name: str) -> bool:
    """Whether a lab's directory holds nothing but this lab: "", "." and "..", which could be names once, mean directories of others."""
    return name not in ("", ".", "..")


def find(name: str) -> Layout:
    """Return the layout of a lab that is there. Raises LookupError."""
    state = load(name)
    if state is None:
        raise LookupError(name)
    return Layout(state.name, state.number)


def choose(
    name: str, nodes: tuple[LabNode, ...], used: Collection[IPv4Network] = (), within: str = "", topology: TopologyConfig | None = None
) -> State:
    """Return the state of a new lab on a subnet that no other lab here has, nor anything else that uses networks of this machine.

    within: the range to take it from, instead of DEFAULT_RANGES. Raises NoSubnet, NameTaken.
    """
    labs = all_labs()
    taken = [*(other.block for other in labs), *used]
    if same := next((other.name for other in labs if Layout(other.name, 0).id == Layout(name, 0).id), None):
        raise NameTaken(f"lab {name!r} would have the id of lab {same!r}, {Layout(name, 0).id}: choose another name")
    return place(name, nodes, taken, within, topology or TopologyConfig())


def place(name: str, nodes: tuple[LabNode, ...], taken: Collection[IPv4Network], within: str, topology: TopologyConfig) -> State:
    """Return the state of a new lab beside the ranges that are taken. Pure. Raises NoSubnet."""
    taken = [*taken, *(IPv4Network(switch.subnet) for switch in topology.switches if switch.subnet)]
    if len(nodes) > MAX_NODES:
        raise NoSubnet(f"{len(nodes)} nodes do not fit into a lab's subnet: at most {MAX_NODES}")
    ranges = [IPv4Network(cidr) for cidr in ([within] if within else DEFAULT_RANGES)]
    for cidr in ranges:
        for layout in _free_in(cidr, name, taken, topology.prefix_length):
            addresses = tuple((n.name, layout.address(FIRST_NODE + i, topology.index_of(n.switches[0]))) for i, n in enumerate(nodes))
            return State(name, layout.number, addresses, prefix_length=topology.prefix_length, devices=topology.device_names)
    obstacles = sorted({other for other in taken if any(other.overlaps(cidr) for cidr in ranges)}, key=lambda other: other.prefixlen)
    raise NoSubnet(
        f"no subnet of {', '.join(map(str, ranges))} is free: {', '.join(map(str, obstacles[:5]))} is in use by another lab, "
        "by pods or Services, or in `ip route show table all`. Set lab.subnet to another range, or take a lab down"
    )


def range_of(block: IPv4Network, within: str) -> IPv4Network:
    """Return the range from which a lab's block was taken. within: as for `choose`."""
    ranges = map(IPv4Network, [within] if within else DEFAULT_RANGES)
    return next((cidr for cidr in ranges if cidr.supernet_of(block)), block)


def _free_in(cidr: IPv4Network, name: str, taken: Collection[IPv4Network], length: int) -> Iterator[Layout]:
    """Yield the free blocks of a range. The name decides which is first, so that a lab that is made again has the same addresses."""
    obstacles = [other for other in taken if other.overlaps(cidr)]
    if any(other.supernet_of(cidr) for other in obstacles):
        return
    count = cidr.num_addresses >> 32 - length
    start = int(hashlib.sha256(name.encode()).hexdigest(), 16)
    for offset in range(count):
        layout = Layout(name, (int(cidr.network_address) >> 8) + ((start + offset) % count << 24 - length))
        if not any(map(layout.subnet.supernet(new_prefix=length).overlaps, obstacles)):
            yield layout
