"""The steps that a search can draw in a lab, and how the user restricts them."""

import inspect
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase

from moorings_core.ports.cluster import ClusterConfig

from . import canaries, range_swaps
from .check_file import CheckFile
from .inventory import Inventory
from .steps import LEADER, Step, Value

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
    "processes": ("kill", "freeze", "memory", "cpu", "clock", "flush"),
    "operations": ("delete-pod", "rollout", "drain", "swap-network", "swap-proxy", "swap-storage", "swap-ranges", "move", "backup"),
}
"""All built-in kinds that are drawn"""
MAX_GROUP = 5
"""Replicas that a fault hits in turn. Groups that elect a leader are seldom larger, and more would take up the whole search"""
APPLICATION_SHARE = 0.75
"""Of the weights, with a check file"""
PROGRAMS = (
    "server",
    "agent",
    "containerd",
    "ceph-mon",
    "ceph-osd",
    "etcd",
    "apiserver",
    "controller-manager",
    "scheduler",
    "controller",
    "kubelet",
)
VARIETIES = (*(f"{kind}-{program}" for kind in ("kill", "freeze") for program in PROGRAMS), "flush-cni", "flush-proxy", "clock-node")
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
        return self.step(next(iter(self.targets), ""), next(iter(self.variants), {})).variety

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
        *_quorums(inventory),
        *_parts_of_pods(inventory),
        *_disks(inventory),
        *_processes(inventory),
        *_operations(inventory, config),
    ]
    everything = [*(family for family in everything if family.kind not in checks.steps), *own]
    wanted = [family for family in everything if restriction.allows_kind(family.kind, family.variety)]
    narrowed = [replace(family, targets=list(filter(restriction.allows_target, family.targets))) for family in wanted]
    possible = [family for family in narrowed if family.targets and family.variants]
    return _favouring_application(possible, inventory) if checks.declarations else possible


def sides_of(workload: str, inventory: Inventory) -> list[Value]:
    """Return the values of `replica` that are worth trying: the leader if the check file names it, and otherwise each."""
    return [LEADER] if workload in inventory.with_leaders else list(range(min(inventory.replicas[workload], MAX_GROUP)))


def is_of_application(target: str, inventory: Inventory) -> bool:
    """Whether a target is one of the user's workloads. The user's own steps have none."""
    return not target or target in inventory.workloads


def _favouring_application(everything: Sequence[Family], inventory: Inventory) -> list[Family]:
    own = [family for family in everything if is_of_application(family.targets[0], inventory)]
    others = [family for family in everything if not is_of_application(family.targets[0], inventory)]
    if not own or not others:
        return list(everything)
    factor = APPLICATION_SHARE / (1 - APPLICATION_SHARE) * sum(each.weight for each in others) / sum(each.weight for each in own)
    return [*(replace(family, weight=family.weight * factor) for family in own), *others]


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
        variants: list[Options] = [{"replica": number} for number in range(count)]
        if workload in inventory.with_leaders:
            variants += [{"replica": LEADER}] * count
        share = 1 / len(inventory.replicas)
        yield Family("partition", [workload], 4 * share, variants)
        yield Family("freeze", [workload], 4 * share, variants)
        yield Family("kill", [workload], share, variants, lasts=False)


def _quorums(inventory: Inventory) -> Iterator[Family]:
    for workload, count in inventory.replicas.items():
        shares = ("one", "majority", "minority", "others") if count > 2 else ("one",)
        choices: list[Options] = [{"replica": replica, "share": share} for replica in sides_of(workload, inventory) for share in shares]
        splits = [*choices, *({**choice, "clients": side} for choice in choices for side in ("chosen", "others"))]
        bridges: list[Options] = [{"replica": number, "share": "bridge"} for number in range(min(count, MAX_GROUP)) if count > 2]
        weight = 1 / len(inventory.replicas)
        yield Family("partition", [workload], 4 * weight, splits)
        yield Family("partition", [workload], weight, bridges)
        yield Family("partition", [workload], 0.5 * weight, ({"share": "all"},))
        yield Family("partition", [workload], weight, [{**choice, "one_way": True} for choice in choices])
        yield Family("delay", [workload], weight, [{**choice, "delay": "500ms"} for choice in choices])
        yield Family("freeze", [workload], weight, choices)
        yield Family("kill", [workload], 2 * weight, choices, lasts=False)
        if workload in inventory.on_disks:
            yield Family("power-cut", [workload], 3 * weight, choices)
    yield Family("power-cut", inventory.on_disks, 2)


def _parts_of_pods(inventory: Inventory) -> Iterator[Family]:
    """Clocks disagree only if a fault spares some of them."""
    skews: list[Options] = [{"seconds": 90}, {"seconds": -90}, {"seconds": 0, "drift": 50}, {"seconds": 30, "every": "1s"}]
    for workload in inventory.workloads:
        weight = 1 / len(inventory.workloads)
        replicas: list[Options] = [{"replica": each} for each in sides_of(workload, inventory)] if workload in inventory.replicas else [{}]
        containers = [{**replica, "container": name} for replica in replicas for name in inventory.containers.get(workload, ())]
        volumes = [{**replica, "volume": path} for replica in replicas for path in inventory.volumes.get(workload, ())]
        yield Family("clock", [workload], 2 * weight, [{**replica, **skew} for replica in replicas for skew in skews])
        yield Family("cpu", [workload], weight, [{**replica, "percent": 1} for replica in replicas])
        yield Family("kill", [workload], weight, containers, lasts=False)
        yield Family("freeze", [workload], weight, containers)
        for kind in ("disk-full", "io-error", "slow-disk"):
            yield Family(kind, [workload], 0.7 * weight, volumes)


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
    yield Family("clock", inventory.machines if inventory.shifts_clocks else (), 0.3)
    for component in ("cni", "proxy"):
        yield Family("flush", inventory.nodes, 1, ({"component": component},), lasts=False)
    programs = [(program, inventory.servers, 1 / len(inventory.server_programs)) for program in inventory.server_programs]
    programs += [(program, inventory.nodes, 0.5 if program == "containerd" else 1.5) for program in inventory.node_programs]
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
    if config.network.backend in NETWORKS and config.services.backend in PROXIES:
        yield Family("swap-ranges", range_swaps.targets_of(config), 1, lasts=False)
    if not inventory.moves_volumes:
        return
    pools = [entry for entry in config.storage if entry.backend in POOLS]
    for entry in pools:
        backends = [{"backend": backend, **parameters} for backend, parameters in POOLS.items()]
        yield Family("swap-storage", [entry.name], 1 / len(pools), backends, lasts=False)
    own_claims = [claim for claim in inventory.claims if claim.startswith(f"{canaries.NAMESPACE}/")]
    classes = [{"storage_class": entry.name} for entry in config.storage]
    yield Family("move", inventory.claims, 0.7, classes, lasts=False)
    yield Family("move", own_claims, 0.7, [{"node": node} for node in inventory.nodes], lasts=False)
    yield Family("backup", inventory.claims, 0.7, lasts=False)
