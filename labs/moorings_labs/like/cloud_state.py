"""What a cloud's API says, in terms that are the same for all clouds, and what the lab needs of a double."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from moorings_labs.platform_record import Nic

EVERYONE = "0.0.0.0/0"
ALL_PORTS = (0, 65535)


@dataclass(frozen=True, slots=True)
class Rule:
    """A firewall rule; the first that matches decides. peers: the other side's ranges. protocol "": all; destinations (): all.

    balancers: the addresses of load balancers whose traffic it matches, for any client.
    """

    peers: tuple[str, ...] = (EVERYONE,)
    protocol: str = ""
    ports: tuple[int, int] = ALL_PORTS
    destinations: tuple[str, ...] = ()
    balancers: tuple[str, ...] = ()
    allows: bool = True


@dataclass(frozen=True, slots=True)
class Guest:
    """What the programs of a cloud's image apply inside a machine. keys: public SSH keys by user; local_routes: forwarded addresses.

    runs_script_once: only at the first boot, else at each.
    """

    hostname: str = ""
    keys: Mapping[str, Sequence[str]] = field(default_factory=dict)
    startup_script: str = ""
    local_routes: tuple[str, ...] = ()
    runs_script_once: bool = False


@dataclass(frozen=True, slots=True)
class Instance:
    """A virtual machine. name: that of its machine in the lab. boot: differs for each start, "" while it is not running.

    forwards: it may send and receive packets of any address. aliases: further ranges of its own.
    devices: the ids of its data disks, by their names in /dev/disk/by-id. What no rule of ingress or egress allows is dropped.
    """

    name: str
    id: str
    nic: Nic
    zone: str = ""
    network: str = ""
    boot: str = ""
    external: str = ""
    forwards: bool = False
    aliases: tuple[str, ...] = ()
    ingress: tuple[Rule, ...] = ()
    egress: tuple[Rule, ...] = (Rule(),)
    devices: Mapping[str, str] = field(default_factory=dict)
    guest: Guest = field(default_factory=Guest)


@dataclass(frozen=True, slots=True)
class Probe:
    """A health check of one machine, sent from source to destination by way of that machine. path "": a connection is enough."""

    machine: str
    source: str
    destination: str
    port: int
    path: str = ""


@dataclass(frozen=True, slots=True)
class Frontend:
    """What a load balancer accepts at an address, with a probe for each machine that may get it. protocol "": all.

    port: the machines' port; 0: packets reach them unchanged. keeps_client: they see the client's address, else the balancer's.
    ingress: the balancer's own firewall.
    """

    address: str
    backends: tuple[Probe, ...]
    protocol: str = ""
    ports: tuple[int, int] = ALL_PORTS
    port: int = 0
    keeps_client: bool = True
    is_internal: bool = False
    ingress: tuple[Rule, ...] = (Rule(),)
    hostname: str = ""


@dataclass(frozen=True, slots=True)
class Disk:
    """A disk or a snapshot. size: bytes; source: the id of the one whose data it starts with."""

    size: int
    source: str = ""
    has_noise: bool = False
    """Whether it starts with random bytes instead of zeros"""


@dataclass(frozen=True, slots=True)
class CloudState:
    """routes: the address of the next instance, by range. disks: by id. Only instances have addresses in the subnets."""

    instances: tuple[Instance, ...] = ()
    frontends: tuple[Frontend, ...] = ()
    routes: Mapping[str, str] = field(default_factory=dict)
    disks: Mapping[str, Disk] = field(default_factory=dict)
    subnets: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class CloudFaults:
    """denied: permissions, with `*` for any text. throttled: the share of calls that are refused."""

    zones_down: frozenset[str] = frozenset()
    quotas: Mapping[str, int] = field(default_factory=dict)
    denied: frozenset[str] = frozenset()
    throttled: float = 0


class Cloud(Protocol):
    """A double, as the lab uses it. Its methods may be called from any thread."""

    zones: Sequence[str]
    quotas: Sequence[str]

    def serve(self, on_change: Callable[[], object]) -> None:
        """Start to answer, in the calling thread's network namespace. on_change is called before the answer to a change."""

    def dump(self) -> bytes:
        """Return the state for `restore`."""

    def restore(self, content: bytes) -> None:
        """Replace the state. Raises ValueError for another format."""

    def set_up(self, subnet: str) -> Mapping[str, str]:
        """Create the users, and with a subnet a network for the lab's own nodes. Return the client's files by path."""

    def add_node(self, name: str, address: str, zone: str, *, is_server: bool) -> None:
        """Create the instance of a lab's own node."""

    def remove(self, instance: Instance) -> None:
        """Delete an instance."""

    def preempt(self, instance: Instance) -> None:
        """Take an instance away as the cloud does with spot machines."""

    def publish_host_key(self, instance: Instance, key: str) -> None:
        """Do what a guest does with its SSH host key."""

    def report_health(self, healthy: Mapping[Probe, bool]) -> None:
        """Let the API show the results of health checks."""

    def set_faults(self, faults: CloudFaults) -> None:
        """Replace the faults of the API."""

    def refusals(self) -> Mapping[str, int]:
        """Return how many calls were refused for "zone", "quota", "denied" and "throttled"."""

    def state(self) -> CloudState:
        """Return what exists now."""

    def resources(self) -> list[str]:
        """Return the names of all that an empty account does not have."""
