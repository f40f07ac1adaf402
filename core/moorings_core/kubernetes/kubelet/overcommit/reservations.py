"""Reservations: what each ordinary pod is expected to need, and what that leaves of a node. Pure.

A reservation starts as the request, decays towards usage plus a margin, and rises at once: the resource reclamation of Borg.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from moorings_core.ports.cluster import OvercommitConfig

STEPS = 50
"""What is offered is rounded down to so many parts of the node: each change of a Node wakes all that follow nodes"""


class Amounts(NamedTuple):
    """cpu in millicores, memory in bytes."""

    cpu: float = 0
    memory: float = 0


class Demand(NamedTuple):
    """One ordinary pod. age: seconds since it started; 0 keeps its whole request reserved."""

    request: Amounts
    usage: Amounts
    age: float


def reserve(before: Mapping[str, Amounts], pods: Mapping[str, Demand], elapsed: float, config: OvercommitConfig) -> dict[str, Amounts]:
    """Return the reservations by uid, `elapsed` seconds after those `before`.

    A pod without one, as after a restart of the agent, gets what it would have by now had its usage always been the same.
    """
    return {uid: _reservation(pod, before.get(uid), elapsed, config) for uid, pod in pods.items()}


def reclaimable(allocatable: Amounts, reservations: Iterable[Amounts]) -> Amounts:
    """Return what the reservations leave of a node."""
    return Amounts(*(max(whole - reserved, 0) for whole, reserved in zip(allocatable, total(reservations), strict=True)))


def offered(before: Amounts, free: Amounts, allocatable: Amounts) -> Amounts:
    """Return what to publish: never more than is free; it grows by two steps or more, so that it does not flap."""
    return Amounts(*map(_offered, before, free, allocatable))


def total(amounts: Iterable[Amounts]) -> Amounts:
    """Return the sum."""
    return Amounts(*map(sum, zip(*amounts, strict=True)))


def _reservation(pod: Demand, before: Amounts | None, elapsed: float, config: OvercommitConfig) -> Amounts:
    decaying = pod.age - config.initial_delay
    if decaying <= 0:
        return Amounts(*map(max, pod.request, pod.usage))
    kept = 0.5 ** ((decaying if before is None else min(elapsed, decaying)) / config.half_life)
    targets = (max(min(used * (1 + config.margin_percent / 100), asked), used) for asked, used in zip(pod.request, pod.usage, strict=True))
    return Amounts(*(target + max(old - target, 0) * kept for old, target in zip(before or pod.request, targets, strict=True)))


def _offered(before: float, free: float, allocatable: float) -> float:
    step = max(allocatable // STEPS, 1)
    return before if before <= free < before + 2 * step else free // step * step
