"""The plugins of a KubeSchedulerConfiguration's profile: which are enabled where, and their arguments.

Source: kube-scheduler's pkg/scheduler/apis/config (v1/default_plugins.go, validation/validation_pluginargs.go) and framework/runtime.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from itertools import pairwise
from typing import Any, TypeVar

from moorings_core.base.values.durations import seconds_of
from moorings_core.ports.objects import Object

from .yaml_reader import Cursor, Parser, any_text, boolean, choice, integer, list_of, record, suggest, text

T = TypeVar("T")
API_VERSION = "kubescheduler.config.k8s.io/v1"
POINTS = (
    "preEnqueue",
    "queueSort",
    "preFilter",
    "filter",
    "postFilter",
    "preScore",
    "score",
    "reserve",
    "permit",
    "preBind",
    "bind",
    "postBind",
)
_FILTER = ("preFilter", "filter")
_SCORE = ("preScore", "score")
PLUGINS: Mapping[str, tuple[int, Sequence[str]]] = {
    "SchedulingGates": (0, ("preEnqueue",)),
    "PrioritySort": (0, ("queueSort",)),
    "NodeName": (0, _FILTER),
    "NodeUnschedulable": (0, _FILTER),
    "TaintToleration": (3, (*_FILTER, *_SCORE)),
    "NodeAffinity": (2, (*_FILTER, *_SCORE)),
    "NodePorts": (0, _FILTER),
    "NodeResourcesFit": (1, (*_FILTER, *_SCORE)),
    "VolumeRestrictions": (0, _FILTER),
    "NodeVolumeLimits": (0, _FILTER),
    "VolumeBinding": (1, (*_FILTER, *_SCORE, "reserve", "preBind")),
    "VolumeZone": (0, _FILTER),
    "PodTopologySpread": (2, (*_FILTER, *_SCORE)),
    "InterPodAffinity": (2, (*_FILTER, *_SCORE)),
    "DynamicResources": (2, ("preEnqueue", *_FILTER, "postFilter", "score", "reserve", "preBind")),
    "DefaultPreemption": (0, ("preEnqueue", "postFilter")),
    "NodeResourcesBalancedAllocation": (1, _SCORE),
    "ImageLocality": (1, ("score",)),
    "DefaultBinder": (0, ("bind",)),
    "NodeDeclaredFeatures": (0, _FILTER),
}
"""The default weight of each, and its extension points"""
MAX_WEIGHT = 2**31 - 1


def mapping(required: Collection[str] = (), /, **fields: Parser[Any]) -> Parser[Object]:
    """Return a parser of mappings that keeps the names of their fields."""
    parser: Parser[Object] = record(dict, {name: (name, each) for name, each in fields.items()})

    def parse(cursor: Cursor) -> Object:
        found = parser(cursor)
        if missing := [name for name in required if name not in found]:
            raise cursor.fail(f"needs the field {missing[0]}")
        return found

    return parse


def checked(parser: Parser[T], problem: Callable[[T], str]) -> Parser[T]:
    """Return a parser that fails where `problem` has something to say of the value."""

    def parse(cursor: Cursor) -> T:
        if found := problem(value := parser(cursor)):
            raise cursor.fail(found)
        return value

    return parse


def unique(parser: Parser[Object], *keys: str) -> Parser[tuple[Object, ...]]:
    """Return a parser of lists whose items differ in these fields."""

    def problem(items: tuple[Object, ...]) -> str:
        names = [" ".join(str(item.get(key, "")) for key in keys) for item in items]
        return next((f"{name} is given twice" for number, name in enumerate(names) if name in names[:number]), "")

    return checked(list_of(parser), problem)


def seconds(cursor: Cursor) -> float:
    """Parse a duration of at most a day."""
    total = seconds_of(str(cursor.value()))
    if total is None or total > 86400:
        raise cursor.fail(f"expected a duration such as 500ms, 30s or 1m30s, of at most 24h, got {cursor.describe()}")
    return total


def _plugin_set(point: str) -> Parser[Object]:
    known = [name for name, (_, points) in PLUGINS.items() if point == "multiPoint" or point in points]

    def enabled(name: str) -> str:
        return "" if name in known else f"{name} is no {point} plugin; {suggest(name, known) if known else 'there is none'}"

    def disabled(name: str) -> str:
        return "" if name in (*PLUGINS, "*") else f"no such plugin; {suggest(name, list(PLUGINS))}"

    on, off = (mapping(["name"], name=checked(text, problem), weight=integer(0, MAX_WEIGHT)) for problem in (enabled, disabled))
    return mapping(enabled=unique(on, "name"), disabled=list_of(off))


def enabled_plugins(cursor: Cursor) -> Mapping[str, Mapping[str, int]]:
    """Parse `plugins` into the enabled plugins of each extension point, with their weights."""
    found = resolved(mapping(**{point: _plugin_set(point) for point in (*POINTS, "multiPoint")})(cursor))
    for point, plugin in (("queueSort", "PrioritySort"), ("bind", "DefaultBinder")):
        if plugin not in found[point]:
            raise cursor.fail(f"{point} needs a plugin: enable {plugin}")
    if len({"DynamicResources" in found[point] for point in (*_FILTER, "reserve", "preBind")}) > 1:
        raise cursor.fail("DynamicResources has to be enabled at all of preFilter, filter, reserve and preBind, or at none")
    return found


def resolved(given: Object) -> Mapping[str, Mapping[str, int]]:
    """Return the plugins of each extension point: the defaults, changed by multiPoint, then by the point's own set."""

    def changed(before: Mapping[str, int], changes: Object) -> dict[str, int]:
        off = {each["name"] for each in changes.get("disabled", ())}
        kept = {} if "*" in off else {name: weight for name, weight in before.items() if name not in off}
        return kept | {each["name"]: each.get("weight") or 1 for each in changes.get("enabled", ())}

    everywhere = changed({name: weight for name, (weight, _) in PLUGINS.items()}, given.get("multiPoint", {}))
    return {point: changed({n: w for n, w in everywhere.items() if point in PLUGINS[n][1]}, given.get(point, {})) for point in POINTS}


def _shape_problem(points: tuple[Object, ...]) -> str:
    rising = all(one["utilization"] < other["utilization"] for one, other in pairwise(points))
    return "" if points and rising else "expected at least one point, and points by rising utilization"


def _strategy_problem(strategy: Object) -> str:
    has_shape = "requestedToCapacityRatio" in strategy
    matching = has_shape == (strategy["type"] == "RequestedToCapacityRatio")
    return "" if matching else "the type RequestedToCapacityRatio, and no other, needs requestedToCapacityRatio.shape"


def _requirement_problem(requirement: Object) -> str:
    operator, values = requirement["operator"], requirement.get("values", ())
    if operator in ("Gt", "Lt"):
        return "" if len(values) == 1 and re.fullmatch(r"-?[0-9]{1,18}", values[0]) else f"{operator} needs one whole number as its value"
    return "" if bool(values) == (operator in ("In", "NotIn")) else f"{operator} {'takes no' if values else 'needs'} values"


def _spread_problem(arguments: Object) -> str:
    listed = arguments.get("defaultConstraints") and arguments.get("defaultingType") != "List"
    return "defaultConstraints need defaultingType: List" if listed else ""


def _preemption_problem(arguments: Object) -> str:
    some = arguments.get("minCandidateNodesPercentage", 10) or arguments.get("minCandidateNodesAbsolute", 100)
    return "" if some else "minCandidateNodesPercentage and minCandidateNodesAbsolute can't both be 0"


_SHAPE = checked(list_of(mapping(["utilization", "score"], utilization=integer(0, 100), score=integer(0, 10))), _shape_problem)
_OPERATORS = choice("In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt")
_LABEL = mapping(["key", "operator"], key=text, operator=_OPERATORS, values=list_of(any_text))
_FIELD = mapping(["key", "operator"], key=choice("metadata.name"), operator=choice("In", "NotIn"), values=list_of(text))
_TERM = mapping(matchExpressions=list_of(checked(_LABEL, _requirement_problem)), matchFields=list_of(checked(_FIELD, _requirement_problem)))
_AFFINITY = mapping(
    requiredDuringSchedulingIgnoredDuringExecution=mapping(["nodeSelectorTerms"], nodeSelectorTerms=list_of(_TERM)),
    preferredDuringSchedulingIgnoredDuringExecution=list_of(mapping(["weight", "preference"], weight=integer(1, 100), preference=_TERM)),
)
_CONSTRAINT = mapping(
    ["maxSkew", "topologyKey", "whenUnsatisfiable"],
    maxSkew=integer(1, 2**31 - 1),
    topologyKey=text,
    whenUnsatisfiable=choice("DoNotSchedule", "ScheduleAnyway"),
    minDomains=integer(1, 2**31 - 1),
    nodeAffinityPolicy=choice("Honor", "Ignore"),
    nodeTaintsPolicy=choice("Honor", "Ignore"),
    matchLabelKeys=list_of(text),
)
_STRATEGY = mapping(
    ["type"],
    type=choice("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio"),
    resources=unique(mapping(["name"], name=text, weight=integer(0, 100)), "name"),
    requestedToCapacityRatio=mapping(["shape"], shape=_SHAPE),
)
_GROUP = checked(text, lambda group: "a group must not contain /: give only the part before it" if "/" in group else "")
_AT_LEAST_A_SECOND = checked(seconds, lambda given: "must be at least 1 second" if given < 1 else "")
_ARGUMENTS: Mapping[str, Mapping[str, Parser[Any]]] = {
    "DefaultPreemption": {"minCandidateNodesPercentage": integer(0, 100), "minCandidateNodesAbsolute": integer(0, 2**31 - 1)},
    "DynamicResources": {"filterTimeout": seconds, "bindingTimeout": _AT_LEAST_A_SECOND},
    "InterPodAffinity": {"hardPodAffinityWeight": integer(0, 100), "ignorePreferredTermsOfExistingPods": boolean},
    "NodeAffinity": {"addedAffinity": _AFFINITY},
    "NodeResourcesBalancedAllocation": {"resources": unique(mapping(["name"], name=text, weight=integer(0, 1)), "name")},
    "NodeResourcesFit": {
        "ignoredResources": list_of(text),
        "ignoredResourceGroups": list_of(_GROUP),
        "scoringStrategy": checked(_STRATEGY, _strategy_problem),
    },
    "PodTopologySpread": {
        "defaultConstraints": unique(_CONSTRAINT, "topologyKey", "whenUnsatisfiable"),
        "defaultingType": choice("System", "List"),
    },
    "VolumeBinding": {"bindTimeoutSeconds": integer(0, 2**31 - 1), "shape": _SHAPE},
}
_PROBLEMS = {"PodTopologySpread": _spread_problem, "DefaultPreemption": _preemption_problem}


def plugin_config(cursor: Cursor) -> Object:
    """Parse an item of `pluginConfig`."""
    name = mapping(["name"], name=choice(*_ARGUMENTS), args=lambda each: each)(cursor)["name"]
    fields = mapping(apiVersion=choice(API_VERSION), kind=choice(f"{name}Args"), **_ARGUMENTS[name])
    return {"args": {}} | mapping(name=text, args=checked(fields, _PROBLEMS.get(name, lambda _: "")))(cursor)
