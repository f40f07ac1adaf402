"""The replica calculator: how many replicas a metric's values require. Pure; all values in thousandths.

Source: upstream's replica_calculator.go: pods without a value count against a change, those that only begin do not count yet.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import NamedTuple, Protocol

from moorings_core.base.component_helpers.resource_lists import is_pod_level_resource, total_pod_resources
from moorings_core.base.component_helpers.sidecars import sidecars
from moorings_core.base.values.quantity import to_milli
from moorings_core.kubernetes.controllers import pods
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, condition_of, is_deleting, name_of

MAX_REPLICAS = 2**31 - 1
TOLERANCE = 0.1
# How long a pod's cpu may be that of its start, and how soon it is ready if it ever was. Source: kube-controller-manager's flags.
FIRST_MINUTES = timedelta(minutes=5)
FIRST_READY = timedelta(seconds=30)


class NoMetric(Exception):
    """No metric values are available; the text says why."""


class Value(NamedTuple):
    """What one pod was measured to take; when, and over how many seconds."""

    amount: int
    taken: datetime | None = None
    window: float = 0


class Tolerances(NamedTuple):
    """By which share a metric may be off its target without any consequence."""

    down: float = TOLERANCE
    up: float = TOLERANCE

    def hold(self, ratio: float) -> bool:
        """Whether it is near enough."""
        return 1 - self.down <= ratio <= 1 + self.up


class MetricUsage(NamedTuple):
    """ratio: of what there is to what there should be; average of a pod; percent of what pods request, 0 where that is not asked."""

    ratio: float
    average: int
    percent: int = 0


class Target(Protocol):
    """What a metric should be."""

    def look(self, amounts: Mapping[str, int]) -> MetricUsage:
        """Compare. Raises NoMetric."""

    def full(self, pod: str) -> int:
        """Return what a pod without a value is taken to use when there may be too many."""


@dataclass(frozen=True, slots=True)
class Average:
    """An amount for each pod."""

    amount: int

    def look(self, amounts: Mapping[str, int]) -> MetricUsage:
        """Compare."""
        average = sum(amounts.values()) // len(amounts)
        return MetricUsage(average / self.amount, average)

    def full(self, pod: str) -> int:
        """Return the target."""
        return self.amount


@dataclass(frozen=True, slots=True)
class Utilization:
    """A percentage of what each pod requests."""

    percent: int
    requests: Mapping[str, int]

    def look(self, amounts: Mapping[str, int]) -> MetricUsage:
        """Compare. Raises NoMetric."""
        known = [name for name in amounts if name in self.requests]
        used, requested = sum(amounts[name] for name in known), sum(self.requests[name] for name in known)
        if not requested:
            raise NoMetric("no metrics returned matched known pods")
        percent = used * 100 // requested
        return MetricUsage(percent / self.percent, used // len(known), percent)

    def full(self, pod: str) -> int:
        """Return what the pod requests, or the target where that is more."""
        return self.requests[pod] * max(100, self.percent) // 100


@dataclass(frozen=True, slots=True)
class Groups:
    """The pods of a workload by what their values are good for."""

    ready: int
    unready: frozenset[str]
    missing: frozenset[str]
    ignored: frozenset[str]


def replicas_for_pod_metric(
    found: Sequence[Object], values: Mapping[str, Value], current: int, target: Target, near: Tolerances, *, cpu: bool, now: datetime
) -> tuple[int, MetricUsage]:
    """Return (replicas, what was seen) for a metric that each pod has. Raises NoMetric."""
    groups = _grouped(_some(found), values, cpu=cpu, now=now)
    amounts = {name: value.amount for name, value in values.items() if name not in groups.ignored | groups.unready}
    if not amounts:
        raise NoMetric("did not receive metrics for targeted pods (pods might be unready)")
    seen = target.look(amounts)
    begun = groups.unready if seen.ratio > 1 else frozenset()
    if not begun and not groups.missing:
        return (current if near.hold(seen.ratio) else _up(seen.ratio * groups.ready)), seen
    if seen.ratio != 1:
        amounts |= {name: target.full(name) if seen.ratio < 1 else 0 for name in groups.missing}
    amounts |= dict.fromkeys(begun, 0)
    return _careful(current, seen.ratio, target.look(amounts).ratio, len(amounts), near), seen


def replicas_for_object_value(found: Sequence[Object], ratio: float, current: int, near: Tolerances) -> int:
    """Return the replicas for a metric of something else, which is `ratio` times its target. Raises NoMetric."""
    if not current:
        return _up(ratio)
    if near.hold(ratio):
        return current
    return _up(ratio * sum(pods.phase(pod) == "Running" and pods.is_ready(pod) for pod in _some(found)))


def replicas_for_object_average(amount: int, each: int, current: int, near: Tolerances) -> tuple[int, int]:
    """Return (replicas, amount of each) for a metric of something else of which each pod is to take its part."""
    if current and near.hold(amount / (each * current)):
        return current, math.ceil(amount / current)
    return _up(amount / each), math.ceil(amount / max(current, 1))


def requests(found: Sequence[Object], resource: str, container: str) -> dict[str, int]:
    """Return what each pod, or one container of each, requests. Raises NoMetric."""
    return {name_of(pod): _requested(pod, resource, container) for pod in _some(found)}


def _some(found: Sequence[Object]) -> Sequence[Object]:
    if not found:
        raise NoMetric("no pods returned by selector while calculating replica count")
    return found


def _careful(current: int, before: float, ratio: float, count: int, near: Tolerances) -> int:
    """Return the replicas when those without a value are counted in: never further than without them, or the other way."""
    if near.hold(ratio) or (before - 1) * (ratio - 1) < 0:
        return current
    replicas = _up(ratio * count)
    return current if (replicas - current) * (ratio - 1) < 0 else replicas


def _up(value: float) -> int:
    return MAX_REPLICAS if value > MAX_REPLICAS else math.ceil(value)


def _grouped(found: Sequence[Object], values: Mapping[str, Value], *, cpu: bool, now: datetime) -> Groups:
    ready, unready, missing, ignored = 0, set(), set(), set()
    for pod in found:
        name, phase = name_of(pod), pods.phase(pod)
        if is_deleting(pod) or phase == "Failed":
            ignored.add(name)
        elif phase == "Pending":
            unready.add(name)
        elif name not in values:
            missing.add(name)
        elif cpu and _only_begins(pod, values[name], now):
            unready.add(name)
        else:
            ready += 1
    return Groups(ready, frozenset(unready), frozenset(missing), frozenset(ignored))


def _only_begins(pod: Object, value: Value, now: datetime) -> bool:
    """Whether a pod's cpu is that of its start, which says nothing of what it will take."""
    condition, started = condition_of(pod, "Ready"), timestamps.parse(pod["status"].get("startTime"))
    changed = timestamps.parse(condition.get("lastTransitionTime")) if condition else None
    if condition is None or started is None or changed is None:
        return True
    is_ready = condition["status"] == "True"
    if started + FIRST_MINUTES > now:
        return not is_ready or (value.taken is not None and value.taken < changed + timedelta(seconds=value.window))
    return not is_ready and started + FIRST_READY > changed


def _requested(pod: Object, resource: str, container: str) -> int:
    spec, name = pod["spec"], name_of(pod)
    if not container and any(is_pod_level_resource(each) for each in (spec.get("resources") or {}).get("requests") or {}):
        total = total_pod_resources(pod, "requests").get(resource)
        if total is None:
            raise NoMetric(f"missing pod-level request for {resource} in Pod {name}")
        return math.ceil(total.value * 1000)
    chosen = [each for each in (*spec["containers"], *sidecars(spec)) if container in ("", each["name"])]
    if not chosen:
        raise NoMetric(f"container {container} not found in Pod {name}")
    for each in chosen:
        if resource not in ((each.get("resources") or {}).get("requests") or {}):
            raise NoMetric(f"missing request for {resource} in container {each['name']} of Pod {name}")
    return sum(to_milli(each["resources"]["requests"][resource]) for each in chosen)
