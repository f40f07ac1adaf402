"""What a check is asked to do, and what it reports."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from moorings_core.ports.errors import MooringsError

CHECKS = ("pods", "mtu", "service", "nodeport", "dns", "policy", "loadbalancer", "ingress", "volume")


@dataclass(frozen=True, slots=True)
class Settings:
    """The command's options. timeout: seconds for a pod, volume or address to come or go. settle: for traffic to pass after that."""

    image: str
    namespace: str
    checks: frozenset[str]
    nodes: tuple[str, ...]
    max_nodes: int
    storage_classes: tuple[str, ...]
    from_here: bool
    timeout: float
    settle: float


@dataclass(frozen=True, slots=True)
class Failure:
    """A hop that does not work, what was observed there, and the likely cause."""

    hop: str
    observed: str
    cause: str


@dataclass(frozen=True, slots=True)
class Result:
    """A row of the report."""

    name: str
    result: Literal["ok", "failed", "skipped"]
    detail: str
    failures: tuple[Failure, ...] = ()


class Failed(MooringsError):
    """Ends one check as failed."""

    def __init__(self, *failures: Failure) -> None:
        super().__init__(failures[0].hop + (f", and {len(failures) - 1} more" if failures[1:] else ""))
        self.failures = failures


class Skipped(MooringsError):
    """Ends one check as skipped; the text is the reason."""


class CannotCheck(MooringsError):
    """The options name something that the cluster lacks."""

    exit_code = 2
