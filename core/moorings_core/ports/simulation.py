"""Simulated nodes in the cluster file, and the names by which other components know them. Durations are seconds."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from .kinds import Node
from .objects import Object, labels_of

SIMULATED = "moorings.dev/simulated"
"""Label ("true") and taint key of every simulated node."""
REAL_NODES = f"!{SIMULATED}"
"""Label selector of the nodes that are machines."""
CUT_OFF = "moorings.dev/cut-off"
"""Node annotation, "true": a simulated node renews no lease and does nothing for its pods."""
WITH_ENDPOINTS = "moorings.dev/simulated-endpoints"
"""Service annotation, "true": pods on simulated nodes are its endpoints, though they answer nothing."""


def is_simulated(node: Node | Object) -> bool:
    """Whether a Node has no machine behind it."""
    return SIMULATED in labels_of(node)


class Span(NamedTuple):
    """A duration that is drawn uniformly from least to most."""

    least: float = 0
    most: float = 0


AT_ONCE = Span()


@dataclass(frozen=True, slots=True)
class SimulatedGroup:
    """A group of identical simulated nodes. CPU is in cores, and memory and storage are in bytes.

    Attributes:
        name: The name of a single node, or a prefix such as "sim-" for nodes that are numbered from `first`.
    """

    name: str = "sim-"
    first: int = 1
    count: int = 1
    cpu: float = 32
    memory: int = 256 << 30
    pods: int = 110
    ephemeral_storage: int = 1 << 40
    resources: Mapping[str, int] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    zones: tuple[str, ...] = ()
    taints: tuple[Mapping[str, str], ...] = ({"key": SIMULATED, "value": "true", "effect": "NoSchedule"},)

    @property
    def names(self) -> list[str]:
        """The names of its nodes."""
        return [f"{self.name}{self.first + i}" for i in range(self.count)] if self.name.endswith("-") else [self.name]


@dataclass(frozen=True, slots=True)
class PodRule:
    """A rule for the behaviour of the simulated pods that match some labels.

    Attributes:
        run_for: How long they run, or None to run until they are deleted.
        failure_rate: The share of runs that end with `exit_code`.
    """

    namespace: str = ""
    match_labels: Mapping[str, str] = field(default_factory=dict)
    start_after: Span = AT_ONCE
    run_for: Span | None = None
    failure_rate: float = 0
    exit_code: int = 1
    stop_after: Span = AT_ONCE


@dataclass(frozen=True, slots=True)
class Outage:
    """An outage that cuts off a share of the simulated nodes that match some labels.

    Attributes:
        after: When it starts, counted from a Node's creation.
        duration: How long it lasts, or 0 for ever.
        every: The period at which it repeats, or 0 to happen once.
    """

    match_labels: Mapping[str, str] = field(default_factory=dict)
    share: float = 1
    after: float = 0
    duration: float = 0
    every: float = 0


@dataclass(frozen=True, slots=True)
class SimulationConfig:
    """The behaviour of simulated nodes and their pods.

    Attributes:
        pod_cidrs: The pods' ranges, by default part of the reserved range of RFC 1112, section 4.
        lease_renew: The time between lease renewals, or 0 to derive it from the number of nodes.
        stages: Stage objects of kwok, or files and directories that contain some. They replace the rules for their kind.
    """

    pod_cidrs: tuple[str, ...] = ("240.0.0.0/8",)
    lease_renew: float = 0
    pods: tuple[PodRule, ...] = ()
    outages: tuple[Outage, ...] = ()
    stages: tuple[Object | str, ...] = ()
