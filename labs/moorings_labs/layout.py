"""Names, paths and state of a lab. The id makes names unique on the machine and short enough for interfaces and sockets."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Collection
from dataclasses import asdict, dataclass
from ipaddress import IPv4Network, IPv6Address
from pathlib import Path

from moorings_core import atomic_files, release
from moorings_core.ports.cluster import LabNode
from moorings_core.ports.errors import MooringsError

ROOT = "MOORINGS_LAB_ROOT"
PREFIX = "moor"
SUBNETS = 200
FIRST_NODE, MAX_NODES = 10, 190
"""The first node's place in the lab's subnet, and how many there are before those of balancers (see `load_balancer_pool`)"""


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
    """Where a lab is. number chooses its subnet 100.64.NUMBER.0/24."""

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

    @property
    def former_cluster_file(self) -> Path:
        """The one before it, while the lab is brought from that to the new one."""
        return self.root / "cluster.before.yaml"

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

    def registries(self, node: str) -> Path:
        """Return the directory that says where the images of which registry come from, as containerd's hosts.toml do."""
        return self.node_root(node) / "registries"

    def node_run(self, node: str) -> Path:
        """Return the directory of a node's sockets."""
        return self.run / hashlib.sha256(node.encode()).hexdigest()[:4]

    @property
    def subnet(self) -> IPv4Network:
        """The lab's underlay."""
        return IPv4Network((self.address(0), 24))

    def address(self, position: int) -> str:
        """Return the address at a position: 1 the switch, 254 the machine, nodes from 10 on."""
        return f"100.64.{self.number}.{position}"

    def address6(self, address: str) -> str:
        """Return the IPv6 address that goes with an IPv4 address of the lab; it is in a /64 of its own (RFC 4193)."""
        return str(IPv6Address(f"fd6d:6f6f:7200:{self.number:x}::{int(address.rpartition('.')[2]):x}"))

    def mac(self, address: str) -> str:
        """Return the MAC of the node with an address: the same after every power-off, so that neighbours keep what they know."""
        digest = hashlib.sha256(f"{self.name} {address}".encode()).digest()
        return (b"\x02" + digest[:5]).hex(":")


def root() -> Path:
    """Return the directory of all labs."""
    return Path(os.environ.get(ROOT, "/var/lib/moorings/labs"))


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
        state = State(raw["name"], raw["number"], nodes, raw.get("unnamed", False), raw.get("incomplete", False))
    except (FileNotFoundError, NotADirectoryError):
        return None
    except PermissionError:
        raise NotRoot(f"{file} is for root to read: try sudo") from None
    except release.UnknownFormat as error:
        raise BrokenState(str(error)) from None
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        raise BrokenState(f"{file} cannot be read ({error}): restore it, or remove what `moorings verify` lists of this lab") from None
    if state.name != name:
        raise BrokenState(f"{file} is that of lab {state.name!r}, not {name!r}: a copied directory is not a lab; remove it by hand")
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


def choose(name: str, nodes: tuple[LabNode, ...], used: Collection[IPv4Network] = ()) -> State:
    """Return the state of a new lab on a subnet that no other lab here has, nor anything else that uses networks of this machine.

    Raises NoSubnet, NameTaken.
    """
    labs = all_labs()
    taken = {other.number for other in labs}
    if same := next((other.name for other in labs if Layout(other.name, 0).id == Layout(name, 0).id), None):
        raise NameTaken(f"lab {name!r} would have the id of lab {same!r}, {Layout(name, 0).id}: choose another name")
    if len(nodes) > MAX_NODES:
        raise NoSubnet(f"{len(nodes)} nodes do not fit into a lab's subnet: at most {MAX_NODES}")
    start = int(hashlib.sha256(name.encode()).hexdigest(), 16) % SUBNETS
    numbers = ((start + i) % SUBNETS + 1 for i in range(SUBNETS))
    free = (n for n in numbers if n not in taken and not any(Layout(name, n).subnet.overlaps(other) for other in used))
    number = next(free, None)
    if number is None:
        raise NoSubnet("no subnet of 100.64.0.0/16 is free: take a lab down, or look at `ip route`")
    layout = Layout(name, number)
    return State(name, number, tuple((n.name, layout.address(FIRST_NODE + i)) for i, n in enumerate(nodes)))
