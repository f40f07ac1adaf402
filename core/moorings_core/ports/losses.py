"""These values describe what a change takes away from objects, and the guards that a user can waive. The module does no I/O."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from .objects import Key, Object, key_of

MAX_NAMED = 10


class Waiver(StrEnum):
    """A guard that the user can switch off. The value is its name in a BackendSwap's options."""

    SKIP_PROBES = "skipProbes"
    SKIP_HEALTH_CHECK = "skipHealthCheck"
    ALLOW_UNOWNED_PODS = "allowUnownedPods"
    ALLOW_PARTITION = "allowPartition"
    ALLOW_DNS_LOSS = "allowDnsLoss"
    ALLOW_DATA_LOSS = "allowDataLoss"
    ALLOW_STRANDING = "allowStranding"
    ALLOW_LOCAL_VOLUMES = "allowLocalVolumes"
    IGNORE_BUDGETS = "ignoreBudgets"

    @property
    def flag(self) -> str:
        """The flag that grants it, such as --skip-probes."""
        return "--" + self.name.lower().replace("_", "-")


class LossKind(StrEnum):
    """The category of a loss, for programs that read a plan."""

    ADDRESS = "address"
    ROUTE = "route"
    ENCRYPTION = "encryption"
    POLICIES = "policies"
    DNS = "dns"
    SNAPSHOTS = "snapshots"
    GROWTH = "growth"
    CLASS = "class"
    NODE = "node"
    POD = "pod"
    DATA = "data"
    PROTECTION = "protection"
    FUNCTION = "function"


class ObjectName(NamedTuple):
    """An object that loses something. The detail says what exactly, such as its address."""

    kind: str
    namespace: str
    name: str
    detail: str = ""

    @classmethod
    def of(cls, kind: str, obj: Object, detail: str = "") -> ObjectName:
        """Return the name of an object. The kind is passed separately, because the items of a list don't carry it."""
        return cls(kind, *key_of(obj), detail)

    @property
    def identity(self) -> ObjectName:
        """The name without its detail."""
        return self._replace(detail="")

    def __str__(self) -> str:
        key = Key(self.namespace, self.name)
        return f"{key} ({self.detail})" if self.detail else str(key)


@dataclass(frozen=True, slots=True)
class Loss:
    """One thing that a change takes away. It reads "you lose: SUBJECT OBJECTS; ADVICE", so a subject is like "the addresses of".

    A loss that destroys data or strands a workload has a waiver, and the change is refused without it.
    """

    kind: LossKind
    subject: str
    objects: Sequence[ObjectName] = ()
    advice: str = ""
    waiver: Waiver | None = None
    unnamed: int = 0
    """The number of affected objects beyond those in `objects`."""

    @classmethod
    def from_json(cls, tree: Object) -> Loss:
        """Return the loss that `to_json` has written."""
        objects = [ObjectName(name["kind"], name["namespace"], name["name"], name["detail"]) for name in tree["objects"]]
        waiver = next((waiver for waiver in Waiver if waiver.flag == tree["flag"]), None)
        return cls(LossKind(tree["kind"]), tree["subject"], objects, tree["advice"], waiver, tree["count"] - len(objects))

    def to_json(self, limit: int | None = None) -> Object:
        """Return the loss as a JSON tree that names at most `limit` objects."""
        return {
            "kind": self.kind.value,
            "subject": self.subject,
            "objects": [name._asdict() for name in self.objects[:limit]],
            "count": len(self.objects) + self.unnamed,
            "advice": self.advice,
            "flag": self.waiver.flag if self.waiver else "",
        }

    def is_allowed(self, waivers: Collection[Waiver]) -> bool:
        """Whether a change may cause this loss."""
        return self.waiver is None or self.waiver in waivers

    @property
    def refusal(self) -> str:
        """Why a change stops without the waiver."""
        return f"you would lose {self}. {self.waiver.flag} accepts that" if self.waiver else ""

    def __str__(self) -> str:
        text = f"{self.subject} {enumeration([str(name) for name in self.objects], self.unnamed)}".rstrip()
        return f"{text}; {self.advice}" if self.advice else text


@dataclass(frozen=True, slots=True)
class Forecast:
    """The predicted effects of a change, found by reading the cluster. Each refusal says why it can't succeed, and what to do."""

    losses: Sequence[Loss] = ()
    refusals: Sequence[str] = ()
    notes: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class NodeNeed:
    """Something that a backend serves only while the cluster has a Ready node of a certain kind.

    Attributes:
        is_met_by: Whether a Node is of that kind. It may have only its name, labels and taints.
        loss: What a plan names if it removes or relabels the last such node.
        is_served_by: Whether a Node of that kind has begun to serve. `apply` waits for that before it takes the labels from another.
    """

    is_met_by: Callable[[Object], bool]
    loss: Loss
    is_served_by: Callable[[Object], bool] = lambda node: True


def enumeration(names: Sequence[str], unnamed: int = 0) -> str:
    """Return "a, b and c", or the first names and the number of the others."""
    parts = list(names[:MAX_NAMED])
    if others := len(names) - len(parts) + unnamed:
        parts.append(f"{others} more")
    return f"{', '.join(parts[:-1])} and {parts[-1]}" if len(parts) > 1 else "".join(parts)
