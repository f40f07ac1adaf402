"""Metrics of autoscalers: which API to read for each metric, and the replicas that its values propose. Pure.

Source: upstream's computeReplicasForMetric and its clients of metrics.k8s.io, custom.metrics.k8s.io and external.metrics.k8s.io.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from fractions import Fraction
from typing import NamedTuple
from urllib.parse import quote

from moorings_core.base.scheme.printer_column import NONE
from moorings_core.base.scheme.printer_column import selector as selector_text
from moorings_core.base.values.durations import seconds_of
from moorings_core.base.values.quantity import render, to_milli
from moorings_core.kubernetes.controllers.framework import Answer, RawRead, Read
from moorings_core.ports import timestamps
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, name_of

from .replica_calculator import (
    Average,
    NoMetric,
    Tolerances,
    Utilization,
    Value,
    replicas_for_object_average,
    replicas_for_object_value,
    replicas_for_pod_metric,
    requests,
)

Answers = Mapping[Read, Answer]
ResourceOf = Callable[[Object], str]
"""resource_of(reference) -> "plural" or "plural.group" of an object that is described; raises NoMetric"""
CUSTOM_VERSIONS = ("v1beta2", "v1beta1")


class Proposal(NamedTuple):
    """What a metric asks for, its name as events have it, and its part of the status."""

    replicas: int
    name: str
    status: Object


class Failure(NamedTuple):
    """Why a metric is unavailable: the reason of a condition, its message, and the error as events have it."""

    reason: str
    message: str
    error: str


@dataclass(frozen=True, slots=True)
class Workload:
    """What is scaled: its pods, the selector that finds them, how many there should be and are."""

    namespace: str
    selector: str
    pods: Sequence[Object]
    current: int
    there: int
    near: Tolerances
    now: datetime


def documents(metric: Object, workload: Workload, resource_of: ResourceOf) -> Sequence[RawRead]:
    """Return what to ask; of several the first that is there counts. Raises NoMetric."""
    kind = metric["type"]
    if kind in ("Resource", "ContainerResource"):
        path = f"/apis/metrics.k8s.io/v1beta1/namespaces/{workload.namespace}/pods"
        return [RawRead(path, (("labelSelector", workload.selector),))]
    given = metric[_field(kind)]
    name, chosen = quote(given["metric"]["name"], safe=""), _selector(given["metric"].get("selector"))
    if kind == "External":
        path = f"/apis/external.metrics.k8s.io/v1beta1/namespaces/{workload.namespace}/{name}"
        return [RawRead(path, (("labelSelector", chosen),))]
    if kind == "Pods":
        of, query = "pods/*", {"labelSelector": workload.selector, "metricLabelSelector": chosen}
    else:
        described = given["describedObject"]
        of, query = f"{resource_of(described)}/{quote(described['name'], safe='')}", {"metricLabelSelector": chosen}
    place = f"namespaces/{workload.namespace}/{of}/{name}"
    return [RawRead(f"/apis/custom.metrics.k8s.io/{version}/{place}", tuple(query.items())) for version in CUSTOM_VERSIONS]


def proposal(metric: Object, workload: Workload, asked: Sequence[RawRead], answers: Answers) -> Proposal:
    """Return what a metric asks for. Raises NoMetric."""
    kind = metric["type"]
    given = metric[_field(kind)]
    answer = next((a for a in map(answers.__getitem__, asked) if not isinstance(a, NotFound)), answers[asked[0]])
    if kind in ("Resource", "ContainerResource"):
        return _of_resource(kind, given, workload, answer)
    items = _items(answer, "external" if kind == "External" else "custom")
    if kind == "Pods":
        return _of_pods(given, workload, items)
    total = sum(to_milli(item["value"]) for item in (items if kind == "External" else items[:1]))
    return _of_others(kind, given, workload, total)


def failure(metric: Object, why: str) -> Failure:
    """Return the condition and event for an unavailable metric."""
    kind = metric["type"]
    given = metric[_field(kind)]
    about = {
        "Resource": f"{given.get('name')} resource metric",
        "ContainerResource": f"{given.get('container')} container metric",
        "External": f"{(given.get('metric') or {}).get('name')} external metric",
    }
    return Failure(f"FailedGet{kind}Metric", why, f"failed to get {about.get(kind, f'{kind.lower()} metric')} value: {why}")


def _of_resource(kind: str, given: Object, workload: Workload, answer: Answer) -> Proposal:
    resource, container, target = given["name"], given.get("container", ""), given["target"]
    value = target.get("averageValue")
    said = f"failed to get {resource} {'usage' if value is not None else 'utilization'}"
    try:
        values = _usage(answer, resource, container)
        aim = (
            Average(to_milli(value))
            if value is not None
            else Utilization(target["averageUtilization"], requests(workload.pods, resource, container))
        )
        replicas, seen = replicas_for_pod_metric(
            workload.pods, values, workload.current, aim, workload.near, cpu=resource == "cpu", now=workload.now
        )
    except NoMetric as error:
        raise NoMetric(f"{said}: {error}") from error
    current: Object = {"averageValue": _written(seen.average, binary=resource == "memory")}
    name = f"{resource} resource"
    if value is None:
        current["averageUtilization"] = seen.percent
        name = f"{resource} {'container ' if container else ''}resource utilization (percentage of request)"
    of = {"name": resource} | ({"container": container} if container else {})
    return Proposal(replicas, name, {"type": kind, _field(kind): {**of, "current": current}})


def _of_pods(given: Object, workload: Workload, items: Sequence[Object]) -> Proposal:
    values = {item["describedObject"]["name"]: Value(to_milli(item["value"])) for item in items}
    aim = Average(to_milli(given["target"]["averageValue"]))
    replicas, seen = replicas_for_pod_metric(workload.pods, values, workload.current, aim, workload.near, cpu=False, now=workload.now)
    status = {"type": "Pods", "pods": {"metric": given["metric"], "current": {"averageValue": _written(seen.average)}}}
    return Proposal(replicas, f"pods metric {given['metric']['name']}", status)


def _of_others(kind: str, given: Object, workload: Workload, total: int) -> Proposal:
    """Return what a metric asks for that is not of the pods themselves."""
    target = given["target"]
    if target.get("averageValue") is not None:
        replicas, each = replicas_for_object_average(total, to_milli(target["averageValue"]), workload.there, workload.near)
        current = {"averageValue": _written(each)}
    else:
        replicas = replicas_for_object_value(workload.pods, total / to_milli(target["value"]), workload.current, workload.near)
        current = {"value": _written(total)}
    about = {"describedObject": given["describedObject"]} if kind == "Object" else {}
    name = f"external metric {given['metric']['name']}({_selector(given['metric'].get('selector')) or 'nil'})"
    if kind == "Object" and "value" in current:
        name = f"{given['describedObject']['kind']} metric {given['metric']['name']}"
    return Proposal(replicas, name, {"type": kind, _field(kind): {**about, "metric": given["metric"], "current": current}})


def _usage(answer: Answer, resource: str, container: str) -> dict[str, Value]:
    """Return what metrics-server says that each pod takes; a pod of which a container is missing is left out."""
    try:
        items = _items(answer, "resource")
    except NoMetric as error:
        raise NoMetric(f"unable to get metrics for resource {resource}: {error}") from error
    found: dict[str, Value] = {}
    for item in items:
        used = [each["usage"].get(resource) for each in item["containers"] if container in ("", each["name"])]
        if used and None not in used:
            taken, window = timestamps.parse(item.get("timestamp")), seconds_of(item.get("window", "")) or 0
            found[name_of(item)] = Value(sum(map(to_milli, used)), taken, window)
    return found


def _items(answer: Answer, api: str) -> Sequence[Object]:
    if isinstance(answer, ApiError):
        where = " (get pods.metrics.k8s.io)" if api == "resource" and isinstance(answer, NotFound) else ""
        raise NoMetric(f"unable to fetch metrics from {api} metrics API: {answer}{where}")
    items: Sequence[Object] = answer.get("items") or () if isinstance(answer, dict) else ()
    if not items:
        raise NoMetric(f"no metrics returned from {api} metrics API")
    return items


def _field(kind: str) -> str:
    return kind[0].lower() + kind[1:]


def _selector(selector: Object | None) -> str:
    text = selector_text(selector)
    return "" if text == NONE else text


def _written(thousandths: int, *, binary: bool = False) -> str:
    return render(Fraction(thousandths, 1000), binary=binary)
