"""Parses a kubelet's /metrics/resource, which `kubelet.stats_provider` writes, and computes usage from two samples of it. Pure."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass

from prometheus_client.parser import text_string_to_metric_families
from prometheus_client.samples import Sample as Series

from moorings_core.ports.objects import Key

NODE_CPU = "node_cpu_usage_seconds_total"
NODE_MEMORY = "node_memory_working_set_bytes"
CONTAINER_CPU = "container_cpu_usage_seconds_total"
CONTAINER_MEMORY = "container_memory_working_set_bytes"
CONTAINER_START = "container_start_time_seconds"
MAX_VALUE = 2**63
MAX_TIME = 2**35


@dataclass(frozen=True, slots=True)
class Counters:
    """The counters of a node or container. Times are seconds since 1970, by the node's clock."""

    at: float
    cpu_seconds: float
    memory_bytes: int
    started: float


@dataclass(frozen=True, slots=True)
class Sample:
    """The counters of a node, and of its running containers by pod and name."""

    node: Counters
    pods: Mapping[Key, Mapping[str, Counters]]


@dataclass(frozen=True, slots=True)
class Usage:
    """The working set at a time, and the mean CPU use in the `window` seconds before it."""

    at: float
    window: float
    cores: float
    memory_bytes: int


@dataclass(frozen=True, slots=True)
class NodeUsage:
    """The usage of a node, and of its containers by pod and name, as far as it is known."""

    node: Usage | None
    pods: Mapping[Key, Mapping[str, Usage]]


UNKNOWN = NodeUsage(None, {})


def parse(body: bytes) -> Sample:
    """Return the sample in a response. Raises ValueError."""
    grouped = _by_container(body)
    of_node = grouped.pop((Key("", ""), ""), {})
    if not of_node.keys() >= {NODE_CPU, NODE_MEMORY}:
        raise ValueError("the response lacks the node's CPU or memory")
    pods: dict[Key, dict[str, Counters]] = {}
    for (pod, name), series in grouped.items():
        if series.keys() >= {CONTAINER_CPU, CONTAINER_MEMORY, CONTAINER_START}:
            counters = _counters(series[CONTAINER_CPU], series[CONTAINER_MEMORY], series[CONTAINER_START].value)
            pods.setdefault(pod, {})[name] = counters
    return Sample(_counters(of_node[NODE_CPU], of_node[NODE_MEMORY]), pods)


def usage_between(before: Sample, after: Sample) -> NodeUsage:
    """Return the usage. A pod with a new or restarted container is left out, because an autoscaler would take a part for the whole."""
    pods = {}
    for pod, containers in after.pods.items():
        earlier = before.pods.get(pod, {})
        known = {name: usage for name, counters in containers.items() if (usage := _usage(earlier.get(name), counters))}
        if len(known) == len(containers):
            pods[pod] = known
    return NodeUsage(_usage(before.node, after.node), pods)


def _by_container(body: bytes) -> dict[tuple[Key, str], dict[str, Series]]:
    grouped: dict[tuple[Key, str], dict[str, Series]] = defaultdict(dict)
    for family in text_string_to_metric_families(body.decode()):
        for series in filter(_is_usable, family.samples):
            pod = Key(series.labels.get("namespace", ""), series.labels.get("pod", ""))
            grouped[pod, series.labels.get("container", "")][series.name] = series
    return grouped


def _is_usable(series: Series) -> bool:
    """A container that has exited has the time 0, and the same labels as its successor."""
    has_time = series.name == CONTAINER_START or 0 < _time_of(series) < MAX_TIME
    return has_time and 0 <= series.value < MAX_VALUE


def _time_of(series: Series) -> float:
    return float(series.timestamp or 0)


def _counters(cpu: Series, memory: Series, started: float = 0) -> Counters:
    return Counters(_time_of(cpu), cpu.value, int(memory.value), started)


def _usage(before: Counters | None, after: Counters) -> Usage | None:
    if before is None or before.started != after.started:
        return None
    window = round(after.at - before.at, 3)
    used = after.cpu_seconds - before.cpu_seconds
    if window <= 0 or used < 0:
        return None
    return Usage(after.at, window, used / window, after.memory_bytes)
