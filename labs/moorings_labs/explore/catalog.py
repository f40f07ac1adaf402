"""The steps that a search can draw in a lab, and how the user restricts them."""

import inspect
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase

from moorings_core.ports.cluster import ClusterConfig

from . import canaries
from .check_file import CheckFile
from .inventory import Inventory
from .steps import Step, Value

Options = Mapping[str, Value]
GROUPS = {
    "network": (
        "partition",
        "reject",
        "reset",
        "loss",
        "delay",
        "link-down",
        "dns",
        "black-hole",
        "rate",
        "corrupt",
        "duplicate",
        "reorder",
    ),
    "disk": ("power-cut", "disk-full", "io-error", "slow-disk"),
    "processes": ("kill", "freeze", "memory", "clock", "flush"),
    "operations": ("delete-pod", "rollout", "drain", "swap-network", "swap-proxy", "swap-storage", "move", "backup"),
}
"""All built-in kinds. Disk faults need a node with `disk`"""
PROGRAMS = ("server", "agent", "containerd", "ceph-mon", "ceph-osd")
VARIETIES = (*(f"{kind}-{program}" for kind in ("kill", "freeze") for program in PROGRAMS), "flush-cni", "flush-proxy")
OWN_GROUP = "own"
NETWORKS = ("vxlan", "routed", "wireguard", "underlay")
PROXIES = ("nftables", "ebpf", "ipvs")
POOLS: dict[str, Options] = {"image": {}, "hostpath": {}, "btrfs": {"poolSize": "20Gi"}}
"""The storage backends that need no service, with their parameters. The file of a pool is sparse"""


@dataclass(frozen=True, slots=True)
class Family:
    """Steps that differ only in their target, peer and options.

    weight: how often it is drawn, relative to others. lasts: whether it has a duration. peers: each but the target, or none.
    """

    kind: str
    targets: Sequence[str]
    weight: float = 1
    variants: Sequence[Options] = field(default_factory=lambda: ({},))
    peers: Sequence[str] = ()
    lasts: bool = True

    @property
    def variety(self) -> str:
        """That of all its steps."""
        return self.step("", next(iter(self.variants), {})).variety

    def step(self, target: str, options: Options) -> Step:
        """Return one of its steps, without times."""
        step = Step(self.kind, target)
        step.options = options
        return step


@dataclass(frozen=True, slots=True)
class Restriction:
    """The groups, kinds or varieties to draw, by default all; those to leave out; and patterns of targets."""

    only: Collection[str] = ()
    skip: Collection[str] = ()
    targets: Collection[str] = ()

    def allows_kind(self, kind: str, variety: str = "") -> bool:
        """Whether steps of a kind are wanted."""
        names = {kind, variety or kind, next((group for group, members in GROUPS.items() if kind in members), OWN_GROUP)}
        return names.isdisjoint(self.skip) and (not self.only or not names.isdisjoint(self.only))

    def allows_target(self, target: str) -> bool:
        """Whether a target is wanted. The user's steps have none."""
        return not self.targets or not target or any(fnmatchcase(target, pattern) for pattern in self.targets)


def split_names(values: str | Iterable[str]) -> list[str]:
    """Return the names in one text or several, which may have commas between them."""
    texts = [values] if isinstance(values, str) else values
    return [name.strip() for text in texts for name in text.split(",")]


def names(checks: CheckFile) -> list[str]:
    """Return all that a restriction can name."""
    return [*GROUPS, OWN_GROUP, *(kind for members in GROUPS.values() for kind in members), *VARIETIES, *checks.steps]


def families(inventory: Inventory, config: ClusterConfig, checks: CheckFile, restriction: Restriction) -> list[Family]:
    """Return the families that have a wanted target in a lab."""
    own = [Family(kind, [""], 3, lasts=inspect.isgeneratorfunction(each.function)) for kind, each in checks.steps.items()]
    everything = [
        *_network(inventory),
        *_single_replicas(inventory),
        *_disks(inventory),
        *_processes(inventory),
        *_operations(inventory, config),
        *own,
    ]
    wanted = [family for family in everything if restriction.allows_kind(family.kind, family.variety)]
    narrowed = [replace(family, targets=list(filter(restriction.allows_target, family.targets))) for family in wanted]
    return [family for family in narrowed if family.targets and family.variants]


def _network(inventory: Inventory) -> Iterator[Family]:
    """An application meets the same faults as its machines, but only its own have a meaning for it, so they weigh more."""
    devices = (*inventory.machines, *inventory.devices)
    for targets, peers, share in ((inventory.workloads, inventory.workloads, 1.5), (devices, inventory.machines, 1)):
        yield Family("partition", targets, 3 * share, ({}, {}, {"one_way": True}, {"every": "1s"}), peers)
        yield Family("reject", targets, 0.7 * share, peers=peers)
        yield Family("reset", targets, 1.3 * share, ({"percent": 10}, {"percent": 30}), peers)
        yield Family("loss", targets, 0.7 * share, ({"percent": 10}, {"percent": 50}), peers)
        yield Family("delay", targets, 0.7 * share, ({"delay": "50ms"}, {"delay": "500ms"}), peers)
        yield Family("black-hole", targets, 0.2 * share, ({"mtu": 1280},), peers)
        yield Family("rate", targets, 0.2 * share, ({"rate": "100kbit"},), peers)
        for kind in ("corrupt", "duplicate", "reorder"):
            yield Family(kind, targets, 0.15 * share, ({"percent": 25},), peers)
    yield Family("link-down", devices, 1.5, ({}, {}, {"every": "1s"}))
    yield Family("dns", inventory.workloads, 1, [{"answer": answer} for answer in ("servfail", "nxdomain", "timeout")])


def _single_replicas(inventory: Inventory) -> Iterator[Family]:
    """Replicas disagree only if a fault spares some of them."""
    for workload, count in inventory.replicas.items():
        variants = [{"replica": number} for number in range(count)]
        share = 1 / len(inventory.replicas)
        yield Family("partition", [workload], 4 * share, variants)
        yield Family("freeze", [workload], 4 * share, variants)
        yield Family("kill", [workload], share, variants, lasts=False)


def _disks(inventory: Inventory) -> Iterator[Family]:
    yield Family("power-cut", inventory.with_volumes, 6)
    for kind, weight in (("power-cut", 4), ("disk-full", 1), ("io-error", 1), ("slow-disk", 0.7)):
        yield Family(kind, inventory.with_disks, weight)


def _processes(inventory: Inventory) -> Iterator[Family]:
    yield Family("kill", inventory.workloads, 2, lasts=False)
    yield Family("freeze", inventory.workloads, 2)
    yield Family("kill", inventory.machines, 2)
    yield Family("freeze", inventory.machines, 1.5)
    yield Family("memory", inventory.nodes, 0.3)
    yield Family("clock", inventory.machines, 0.3)
    for component in ("cni", "proxy"):
        yield Family("flush", inventory.nodes, 1, ({"component": component},), lasts=False)
    programs = [("server", inventory.servers, 1), ("agent", inventory.nodes, 1.5), ("containerd", inventory.nodes, 0.5)]
    if inventory.has_ceph:
        programs += [("ceph-mon", ("ceph",), 0.5), ("ceph-osd", ("ceph",), 0.5)]
    for program, targets, weight in programs:
        yield Family("kill", targets, 1.3 * weight, ({"program": program},), lasts=False)
        yield Family("freeze", targets, 0.7 * weight, ({"program": program},))


def _operations(inventory: Inventory, config: ClusterConfig) -> Iterator[Family]:
    for targets, weight in ((inventory.workloads, 2), (inventory.canaries, 1)):
        yield Family("delete-pod", targets, weight, lasts=False)
        yield Family("rollout", targets, weight, lasts=False)
    yield Family("drain", inventory.drainable, 1.5)
    if config.network.backend in NETWORKS:
        yield Family("swap-network", NETWORKS, 2, lasts=False)
    if config.services.backend in PROXIES:
        yield Family("swap-proxy", PROXIES, 1.5, lasts=False)
    pools = [entry for entry in config.storage if entry.backend in POOLS]
    for entry in pools:
        backends = [{"backend": backend, **parameters} for backend, parameters in POOLS.items()]
        yield Family("swap-storage", [entry.name], 1 / len(pools), backends, lasts=False)
    own_claims = [claim for claim in inventory.claims if claim.startswith(f"{canaries.NAMESPACE}/")]
    classes = [{"storage_class": entry.name} for entry in config.storage]
    yield Family("move", inventory.claims, 0.7, classes, lasts=False)
    yield Family("move", own_claims, 0.7, [{"node": node} for node in inventory.nodes], lasts=False)
    yield Family("backup", inventory.claims, 0.7, lasts=False)
