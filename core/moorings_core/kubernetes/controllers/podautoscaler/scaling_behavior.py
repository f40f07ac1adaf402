"""Scaling behavior of autoscalers: stabilization windows and policies limit each change of replicas. Pure but for its history.

Source: upstream's normalizeDesiredReplicas and its kin; what is kept is forgotten with the process there, too.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple

from moorings_core.ports.objects import Object

from .replica_calculator import MAX_REPLICAS

WINDOW = 300
"""Default stabilization window for scaling down, in seconds"""
# Without rules replicas may double at once, or become this many
FASTEST = 2
FEW = 4

MAX_PERIOD = 3600
"""No window or period is longer, in seconds"""
FITS = ("DesiredWithinRange", "the desired count is within the acceptable range")
TOO_MANY = ("TooManyReplicas", "the desired replica count is more than the maximum replica count")
TOO_FEW = ("TooFewReplicas", "the desired replica count is less than the minimum replica count")
TOO_FAST_UP = ("ScaleUpLimit", "the desired replica count is increasing faster than the maximum scale rate")
TOO_FAST_DOWN = ("ScaleDownLimit", "the desired replica count is decreasing faster than the maximum scale rate")
READY = ("ReadyForNewScale", "recommended size matches current size")
HELD_UP = ("ScaleDownStabilized", "recent recommendations were higher than current one, applying the highest recent recommendation")
HELD_DOWN = ("ScaleUpStabilized", "recent recommendations were lower than current one, applying the lowest recent recommendation")
Words = tuple[str, str]
"""(reason, message)"""


class TimestampedValue(NamedTuple):
    """Something of an earlier moment."""

    when: datetime
    number: int


@dataclass(slots=True)
class ScalingHistory:
    """The recent recommendations and changes of replicas (up: above 0) of one autoscaler."""

    recommended: list[TimestampedValue] = field(default_factory=list)
    changes: list[TimestampedValue] = field(default_factory=list)

    def recommend(self, count: int, now: datetime) -> None:
        """Remember a recommendation, and forget what is too old for any rule."""
        self.recommended = [*_since(self.recommended, MAX_PERIOD, now), TimestampedValue(now, count)]
        self.changes = list(_since(self.changes, MAX_PERIOD, now))


class ScalingDecision(NamedTuple):
    """replicas; able: of the condition AbleToScale; limit: of ScalingLimited, which is true when is_limited."""

    replicas: int
    able: Words
    limit: Words
    is_limited: bool


@dataclass(frozen=True, slots=True)
class Bounds:
    """What the number of replicas is now, and between what it may be."""

    current: int
    least: int
    most: int


def apply_behavior(behavior: Object | None, history: ScalingHistory, wanted: int, bounds: Bounds, now: datetime) -> ScalingDecision:
    """Return how many replicas there may be now of those wanted, and remember what was wanted."""
    steady, able = _steady(history, wanted, now) if behavior is None else _steady_by(behavior, history, wanted, bounds.current, now)
    history.recommend(wanted, now)
    able = able if steady != wanted else READY
    replicas, words = _simple(steady, bounds) if behavior is None else _by_rules(behavior, history, steady, bounds, now)
    return ScalingDecision(replicas, able, words, replicas != steady)


def _steady(history: ScalingHistory, wanted: int, now: datetime) -> tuple[int, Words]:
    return max([wanted, *(past.number for past in _since(history.recommended, WINDOW, now))]), HELD_UP


def _steady_by(behavior: Object, history: ScalingHistory, wanted: int, current: int, now: datetime) -> tuple[int, Words]:
    """Return what the recommendations of both windows allow that is nearest to what there is."""
    up, down = (behavior[way].get("stabilizationWindowSeconds") for way in ("scaleUp", "scaleDown"))
    least = min([wanted, *(past.number for past in _within(history.recommended, up or 0, now))])
    most = max([wanted, *(past.number for past in _within(history.recommended, WINDOW if down is None else down, now))])
    return min(max(current, least), most), HELD_DOWN if wanted >= current else HELD_UP


def _simple(wanted: int, bounds: Bounds) -> tuple[int, Words]:
    fastest = max(FASTEST * bounds.current, FEW)
    if wanted < bounds.least:
        return bounds.least, TOO_FEW
    if wanted > min(fastest, bounds.most):
        return (fastest, TOO_FAST_UP) if bounds.most > fastest else (bounds.most, TOO_MANY)
    return wanted, FITS


def _by_rules(behavior: Object, history: ScalingHistory, wanted: int, bounds: Bounds, now: datetime) -> tuple[int, Words]:
    if wanted > bounds.current:
        fastest = max(_reach(behavior["scaleUp"], history, bounds.current, now, up=True), bounds.current)
        if wanted > min(fastest, bounds.most):
            return (fastest, TOO_FAST_UP) if bounds.most > fastest else (bounds.most, TOO_MANY)
    if wanted < bounds.current:
        fastest = min(_reach(behavior["scaleDown"], history, bounds.current, now, up=False), bounds.current)
        if wanted < max(fastest, bounds.least):
            return (fastest, TOO_FAST_DOWN) if bounds.least < fastest else (bounds.least, TOO_FEW)
    return wanted, FITS


def _reach(rules: Object, history: ScalingHistory, current: int, now: datetime, *, up: bool) -> int:
    """Return how far the policies of one way let the replicas go, from how many there were when each policy's period began."""
    if rules.get("selectPolicy") == "Disabled":
        return current
    ends = []
    for policy in rules.get("policies") or ():
        begin = current - sum(past.number for past in _within(history.changes, policy["periodSeconds"], now))
        ends.append(_end(policy, begin, up=up))
    pick = max if up == (rules.get("selectPolicy") != "Min") else min
    return pick(ends, default=MAX_REPLICAS if up else 0)


def _end(policy: Object, begin: int, *, up: bool) -> int:
    value = policy["value"]
    if policy["type"] == "Pods":
        return int(begin + value if up else begin - value)
    return math.ceil(begin * (1 + value / 100)) if up else int(begin * (1 - value / 100))


def _since(past: Iterable[TimestampedValue], seconds: float, now: datetime) -> Iterable[TimestampedValue]:
    return (each for each in past if (now - each.when).total_seconds() <= seconds)


def _within(past: Iterable[TimestampedValue], seconds: float, now: datetime) -> Iterable[TimestampedValue]:
    """A window of 0 seconds holds nothing, be it of this very moment."""
    return (each for each in past if (now - each.when).total_seconds() < seconds)
