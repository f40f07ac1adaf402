"""What a change takes away from named objects, and the guards that a user can waive. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from .objects import Key, Object, key_of


class Waiver(StrEnum):
    """A guard that the user can switch off. The value is its name in a BackendSwap's options."""

    SKIP_PROBES = "skipProbes"
    SKIP_HEALTH_CHECK = "skipHealthCheck"
    ALLOW_UNOWNED_PODS = "allowUnownedPods"
    ALLOW_PARTITION = "allowPartition"
    ALLOW_DNS_LOSS = "allowDnsLoss"
    ALLOW_DATA_LOSS = "allowDataLoss"
    ALLOW_STRANDING = "allowStranding"
    IGNORE_BUDGETS = "ignoreBudgets"

    @property
    def flag(self) -> str:
        """The flag that grants it, such as --skip-probes."""
        return "--" + self.name.lower().replace("_", "-")


class LossKind(StrEnum):
    """What is lost, for programs that read a plan."""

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


class ObjectName(NamedTuple):
    """An object that loses something. The detail says what exactly, such as its address."""

    kind: str
    namespace: str
    name: str
    detail: str = ""

    @classmethod
    def of(cls, kind: str, obj: Object, detail: str = "") -> ObjectName:
        """Name an object. The items of a list don't carry their kind."""
        return cls(kind, *key_of(obj), detail)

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


@dataclass(frozen=True, slots=True)
class Forecast:
    """What reading the cluster tells about a change. A refusal is a reason why it can't succeed, with what to do."""

    losses: Sequence[Loss] = ()
    refusals: Sequence[str] = ()
    notes: Sequence[str] = ()
