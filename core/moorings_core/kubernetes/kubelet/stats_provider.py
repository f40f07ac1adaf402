"""Resource usage of the node and its pods: /stats/summary and /metrics/resource, which metrics-server reads.

Data: containers' usage from the runtime, the node's from its cgroup (or the machine), both when a client asks; rates are over some
seconds, however often clients ask. Source: upstream's pkg/kubelet/apis/stats/v1alpha1, pkg/kubelet/metrics/collectors/resource_metrics.go.
"""

import asyncio
import datetime
import time
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.monitoring.metrics import Metric, render
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, name_of, namespace_of, status_of, uid_of
from moorings_core.ports.runtime import ContainerUsage, Runtime

from .cgroups import NodeCgroup, NodeUsage
from .runtime_pod_status import CONTAINER, NAME, NAMESPACE

BILLION = 1_000_000_000
RATE_SECONDS = 5.0
"""The least time over which a rate is taken: one of milliseconds says nothing"""
PodName = tuple[str, str]
Pods = Callable[[], Iterable[Object]]


@dataclass(frozen=True, slots=True)
class Sample:
    """What was used at one time, by the node and by each container."""

    at: float
    node: NodeUsage
    containers: Mapping[str, ContainerUsage]

    def by_pod(self) -> dict[PodName, list[ContainerUsage]]:
        """Return the containers of each pod."""
        found: dict[PodName, list[ContainerUsage]] = defaultdict(list)
        for usage in self.containers.values():
            if CONTAINER in usage.labels:
                found[usage.labels[NAMESPACE], usage.labels[NAME]].append(usage)
        return found


class StatsProvider:
    """Measures one node."""

    def __init__(self, runtime: Runtime, cgroup: NodeCgroup, pods: Pods, node: str) -> None:
        self._runtime, self._cgroup, self._pods, self._node = runtime, cgroup, pods, node
        self._samples: deque[Sample] = deque(maxlen=2)

    async def summary(self) -> Object:
        """Return the summary (stats/v1alpha1). Raises RuntimeFailure."""
        now = await self._sample()
        before = earlier(self._samples, now)
        if not self._samples or now.at - self._samples[-1].at >= RATE_SECONDS:
            self._samples.append(now)
        known = (before.at, before.node.cpu) if before else (None, None)
        node = {"nodeName": self._node, **_cpu(now.at, now.node.cpu, *known), **_memory(now.at, now.node.memory, now.node.memory_stats)}
        uids = {(namespace_of(p), name_of(p)): uid_of(p) for p in self._pods()}
        pods = [_pod(name, uids.get(name, ""), containers, before) for name, containers in now.by_pod().items()]
        return {"node": node, "pods": pods}

    async def resources(self) -> bytes:
        """Return /metrics/resource in Prometheus' text format. Raises RuntimeFailure."""
        stats = list(_measures(await self._sample(), _starts(self._pods())))
        return await asyncio.to_thread(render, stats)

    async def _sample(self) -> Sample:
        containers = await self._runtime.usage()
        node = await asyncio.to_thread(self._cgroup.usage)
        return Sample(time.time(), node, {usage.container: usage for usage in containers})


def earlier(samples: Sequence[Sample], now: Sample) -> Sample | None:
    """Return the sample to take rates from: the newest that is old enough, else the oldest, None where there is none."""
    return next((s for s in reversed(samples) if now.at - s.at >= RATE_SECONDS), samples[0] if samples else None)


def _pod(name: PodName, uid: str, containers: list[ContainerUsage], before: Sample | None) -> Object:
    stats = [_container(usage, before.containers.get(usage.container) if before else None) for usage in containers]
    at = max(usage.at for usage in containers)
    whole: Object = {"podRef": {"name": name[1], "namespace": name[0], "uid": uid}, "containers": stats}
    whole["cpu"] = {"time": timestamps.unix_stamp(at), "usageCoreNanoSeconds": sum(c["cpu"]["usageCoreNanoSeconds"] for c in stats)}
    rates = [c["cpu"]["usageNanoCores"] for c in stats if "usageNanoCores" in c["cpu"]]
    if len(rates) == len(stats):
        whole["cpu"]["usageNanoCores"] = sum(rates)
    counted = [name for name in containers[0].memory_stats if all(name in usage.memory_stats for usage in containers)]
    whole |= _memory(at, sum(u.memory for u in containers), {name: sum(u.memory_stats[name] for u in containers) for name in counted})
    return whole


def _container(usage: ContainerUsage, before: ContainerUsage | None) -> Object:
    known = (before.at, before.cpu) if before else (None, None)
    rootfs = {"time": timestamps.unix_stamp(usage.at), "usedBytes": usage.disk}
    memory = _memory(usage.at, usage.memory, usage.memory_stats)
    return {"name": usage.labels[CONTAINER], **_cpu(usage.at, usage.cpu, *known), **memory, "rootfs": rootfs}


def _cpu(at: float, used: float, before: float | None, used_before: float | None) -> Object:
    stats: Object = {"time": timestamps.unix_stamp(at), "usageCoreNanoSeconds": int(used * BILLION)}
    if before is not None and used_before is not None and at > before:
        stats["usageNanoCores"] = max(int((used - used_before) / (at - before) * BILLION), 0)
    return {"cpu": stats}


def _memory(at: float, working_set: int, stats: Mapping[str, int]) -> Object:
    return {"memory": {"time": timestamps.unix_stamp(at), "workingSetBytes": working_set, **stats}}


def _starts(pods: Iterable[Object]) -> dict[tuple[str, str, str], float]:
    """Return since when containers run, in seconds since 1970, by namespace, pod and container."""
    found: dict[tuple[str, str, str], float] = {}
    for pod in pods:
        status, metadata = status_of(pod), pod["metadata"]
        for container in [*(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ())]:
            started = ((container.get("state") or {}).get("running") or {}).get("startedAt")
            if started:
                key = (metadata["namespace"], metadata["name"], container["name"])
                found[key] = datetime.datetime.fromisoformat(started).timestamp()
    return found


def _measures(sample: Sample, starts: Mapping[tuple[str, str, str], float]) -> Iterator[Metric]:
    """Yield one sample as metrics; each value has the time at which it was so."""
    yield Metric("node_cpu_usage_seconds", "Cpu that the node used", (), sample.node.cpu, at=sample.at)
    yield Metric("node_memory_working_set_bytes", "The node's working set", (), sample.node.memory, "gauge", sample.at)
    for (namespace, pod), containers in sample.by_pod().items():
        of_pod = (("pod", pod), ("namespace", namespace))
        for usage in containers:
            name = usage.labels[CONTAINER]
            labels = (("container", name), *of_pod)
            yield Metric("container_cpu_usage_seconds", "Cpu that containers used", labels, usage.cpu, at=usage.at)
            yield Metric("container_memory_working_set_bytes", "Containers' working sets", labels, usage.memory, "gauge", usage.at)
            if (started := starts.get((namespace, pod, name))) is not None:
                yield Metric("container_start_time_seconds", "Since when containers run", labels, started, "gauge")
        at = max(usage.at for usage in containers)
        yield Metric("pod_cpu_usage_seconds", "Cpu that pods used", of_pod, sum(u.cpu for u in containers), at=at)
        yield Metric("pod_memory_working_set_bytes", "Pods' working sets", of_pod, sum(u.memory for u in containers), "gauge", at)
    yield Metric("resource_scrape_error", "1 if there was an error while getting container metrics", (), 0, "gauge")
