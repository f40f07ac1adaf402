"""Eviction thresholds: which are met, since when, and the node conditions that follow. Pure.

Source: upstream's pkg/kubelet/eviction/helpers.go, and "Node-pressure Eviction" in its documentation.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from fractions import Fraction
from typing import NamedTuple

from moorings_core.base.values.quantity import to_int
from moorings_core.ports.cluster import KubeletConfig

MEMORY = "memory"
STORAGE = "ephemeral-storage"
INODES = "inodes"
PIDS = "pids"
RESOURCES = {
    "memory.available": MEMORY,
    "nodefs.available": STORAGE,
    "imagefs.available": STORAGE,
    "nodefs.inodesFree": INODES,
    "imagefs.inodesFree": INODES,
    "pid.available": PIDS,
}
"""What each signal is about, in the order in which they are acted on"""
CONDITIONS = {MEMORY: "MemoryPressure", STORAGE: "DiskPressure", INODES: "DiskPressure", PIDS: "PIDPressure"}


class Observation(NamedTuple):
    """What is left of a resource, and how much there is."""

    available: int
    capacity: int


class Threshold(NamedTuple):
    """value, minimum_reclaim: a quantity or a percentage; grace: seconds of a soft threshold, None for a hard one."""

    signal: str
    value: str
    minimum_reclaim: str = "0"
    grace: float | None = None

    @property
    def resource(self) -> str:
        """What the node is low on."""
        return RESOURCES[self.signal]


def amount(value: str, capacity: int) -> int:
    """Return a quantity, or a percentage of a capacity, in units."""
    return int(Fraction(value[:-1]) * capacity / 100) if value.endswith("%") else to_int(value)


def configured(config: KubeletConfig) -> list[Threshold]:
    """Return the thresholds, the most urgent first. 0% and 100% switch one off."""
    found = [Threshold(signal, value) for signal, value in config.eviction_hard.items()]
    found += [Threshold(signal, value, grace=config.eviction_soft_grace_period[signal]) for signal, value in config.eviction_soft.items()]
    used = [t._replace(minimum_reclaim=config.eviction_minimum_reclaim.get(t.signal, "0")) for t in found if t.value not in ("0%", "100%")]
    return sorted(used, key=lambda threshold: list(RESOURCES).index(threshold.signal))


def reserved(config: KubeletConfig, signal: str, capacity: int) -> int:
    """Return what the hard threshold of a signal keeps from the node's allocatable resources."""
    return min(sum(amount(t.value, capacity) for t in configured(config) if t.signal == signal and t.grace is None), capacity)


class Pressure(NamedTuple):
    """met: since when thresholds are met; seen: when each node condition last had one. Times are monotonic seconds."""

    met: Mapping[Threshold, float] = {}
    seen: Mapping[str, float] = {}

    def after(self, thresholds: Sequence[Threshold], observations: Mapping[str, Observation], now: float) -> Pressure:
        """Return the pressure after observations. A threshold stays met until its minimum reclaim is free as well."""
        met = {t: self.met.get(t, now) for t in thresholds if t.signal in observations and self._is_met(t, observations[t.signal])}
        return Pressure(met, {**self.seen, **{CONDITIONS[t.resource]: now for t in met}})

    def _is_met(self, threshold: Threshold, found: Observation) -> bool:
        more = amount(threshold.minimum_reclaim, found.capacity) if threshold in self.met else 0
        return found.available < amount(threshold.value, found.capacity) + more

    def conditions(self, now: float, transition: float) -> list[str]:
        """Return the node conditions that are true: they outlast their cause by the transition period, so that they do not flap."""
        present = {CONDITIONS[threshold.resource] for threshold in self.met}
        return sorted(present | {kind for kind, at in self.seen.items() if now - at < transition})

    def due(self, now: float) -> Threshold | None:
        """Return the threshold to act on."""
        return next((threshold for threshold, since in self.met.items() if now - since >= (threshold.grace or 0)), None)


def met_signals(thresholds: Sequence[Threshold], observations: Mapping[str, Observation]) -> set[str]:
    """Return the signals that are below one of some thresholds."""
    return {threshold.signal for threshold in Pressure().after(thresholds, observations, 0).met}
