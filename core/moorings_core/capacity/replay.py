"""Replays a trace in virtual time. Pure.

At each moment tasks end and machines go, then the trace's rows come, then waiting tasks are scheduled by priority and age. A task that is
preempted, or whose machine goes, waits again and then runs from its start. Scheduling, starting and stopping take no time.
"""

import heapq
import itertools
import math
from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import dataclass

from moorings_core.base.limits import MAX_PLANNED_NODES, MAX_PLANNED_PODS
from moorings_core.client.resources import NODES
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.profiles.profile import Profile
from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, MEMORY
from moorings_core.ports.objects import Key, Object

from .errors import BadInput
from .timeline import Peak, Timeline, Waits
from .trace import MACHINE, Row
from .trace_objects import NAMESPACE, node_of, pod_of, pod_spec

SERIES = ("cpu", "memory", "machines", "running", "waiting")
"""The values of the timeline; cpu and memory are the requested shares of what the machines have"""
TASK_ENDS = 0
MACHINES_GO = 1


@dataclass(slots=True)
class Job:
    """left: its tasks that have not finished. reason: why one last found no machine."""

    number: int
    row: Row
    spec: Object
    left: int
    reason: str = ""


class Replay:
    """One run of a trace."""

    def __init__(self, profile: Profile, seed: int = 0) -> None:
        self._scheduler, self._numbers = OfflineScheduler([profile], seed=seed), itertools.count()
        self.start = self.now = 0.0
        self.counts, self.timeline, self.waits = Counter[str](), Timeline(len(SERIES)), defaultdict[int, Waits](Waits)
        self.cell, self.demand = Peak(), {CPU: Peak(), MEMORY: Peak()}
        self._events: list[tuple[float, int, int]] = []
        self._machines: dict[int, Row] = {}
        self._running: dict[int, Job] = {}
        self._queues: dict[object, list[tuple[int, int, float, Job]]] = {}
        """Heaps of (job, task, since when it waits, job) for each kind of task: where one finds no machine, none of its kind does"""
        self._due: set[object] = set()
        self._requested, self._capacity = Counter[str](), Counter[str]()

    def run(self, rows: Iterable[Row]) -> None:
        """Replay until nothing more happens. Raises BadInput."""
        for index, (time, coming) in enumerate(itertools.groupby(rows, lambda row: row.time)):
            if not index:
                self.start = self.now = time
            self._run_until(time)
            self._advance(time)
            for row in (each for each in coming if each.replicas):
                self._add_machines(row) if row.kind == MACHINE else self._add_job(row)
            self._settle()
        self._run_until(math.inf)
        self._advance(self.now)

    def waiting(self) -> list[tuple[Job, int]]:
        """Return the jobs with tasks that wait, and how many; each has the reason of the first of its kind."""
        counts, jobs = Counter[int](), {}
        for queue in self._queues.values():
            for number, _, _, job in queue:
                jobs[number], job.reason = job, queue[0][3].reason
                counts[number] += 1
        return [(jobs[number], count) for number, count in sorted(counts.items())]

    def _run_until(self, time: float) -> None:
        while self._events and self._events[0][0] < time:
            if self._events[0][1] == TASK_ENDS and self._events[0][2] not in self._running:
                heapq.heappop(self._events)
                continue
            self._advance(self._events[0][0])
            self._settle()

    def _advance(self, time: float) -> None:
        shares = [self._requested[name] / (self._capacity[name] or 1) for name in (CPU, MEMORY)]
        self.timeline.hold([*shares, len(self._scheduler.nodes.index), len(self._running), self.counts["waiting"]], time - self.start)
        self.now = time
        while self._events and self._events[0][0] <= time:
            _, what, number = heapq.heappop(self._events)
            self._finish(number) if what == TASK_ENDS else self._remove_machines(number)

    def _settle(self) -> None:
        for peak in (self.cell, *self.demand.values()):
            peak.settle(self.now - self.start)
        heads = [self._head(kind) for kind in self._due]
        heapq.heapify(heads)
        while heads:
            kind = heapq.heappop(heads)[-1]
            placed, preempted = self._schedule_first(kind)
            if preempted:
                heads = sorted(self._head(each) for each in self._queues)
            elif placed and kind in self._queues:
                heapq.heappush(heads, self._head(kind))
        self._due.clear()

    def _head(self, kind: object) -> tuple[int, int, int, object]:
        number, task, _, job = self._queues[kind][0]
        return -job.row.priority, number, task, kind

    def _schedule_first(self, kind: object) -> tuple[bool, bool]:
        """Return whether the first task of a kind got a machine, and whether by preemption."""
        _, task, since, job = self._queues[kind][0]
        decision = self._scheduler.schedule(pod := pod_of(job.spec, task))
        victims = decision.preemption.victims if decision.preemption else ()
        if victims:
            self._scheduler.nominate(decision)
            for victim in victims:
                self._interrupt(int(victim.key.name), "preempted")
            decision = self._scheduler.schedule(pod)
        if not decision.result.node:
            job.reason = decision.message()
            return False, False
        self._scheduler.assume(decision)
        self._dequeue(kind)
        self._begin(task, job, since)
        return True, bool(victims)

    def _add_machines(self, row: Row) -> None:
        if len(self._scheduler.nodes.index) + row.replicas > MAX_PLANNED_NODES:
            raise BadInput(f"{row.name}: more than {MAX_PLANNED_NODES:,} machines at once")
        self._machines[number := next(self._numbers)] = row
        self._scheduler.add(NODES, (node_of(row, f"{number}-{index}") for index in range(row.replicas)))
        self._capacity.update({name: value * row.replicas for name, value in row.resources})
        self.cell.set(number, row, row.replicas)
        self._due.update(self._queues)
        self._later(row.duration, MACHINES_GO, number)

    def _remove_machines(self, number: int) -> None:
        row, nodes = self._machines.pop(number), self._scheduler.nodes
        for name in (f"{number}-{index}" for index in range(row.replicas)):
            for pod in list(nodes.pods_at(nodes.index[name])):
                self._interrupt(int(pod.key.name), "lost")
            self._scheduler.remove_node(name)
        self._capacity.subtract({name: value * row.replicas for name, value in row.resources})
        self.cell.set(number, row._replace(replicas=0), -row.replicas)

    def _add_job(self, row: Row) -> None:
        if len(self._running) + self.counts["waiting"] + row.replicas > MAX_PLANNED_PODS:
            raise BadInput(f"{row.name}: more than {MAX_PLANNED_PODS:,} tasks run or wait at once")
        job = Job(next(self._numbers), row, pod_spec(row), 0)
        self.counts.update(jobs=1, tasks=row.replicas)
        self._change_demand(job, row.replicas)
        for _ in range(row.replicas):
            self._enqueue(job)

    def _change_demand(self, job: Job, tasks: int) -> None:
        job.left += tasks
        for name, peak in self.demand.items():
            peak.set(job.number, job.row._replace(replicas=job.left), tasks * dict(job.row.resources).get(name, 0))

    def _enqueue(self, job: Job) -> None:
        """Each wait has a new task number, so the end that was planned for an interrupted run finds nothing."""
        kind = job.row.resources, job.row.priority, job.row.labels
        heapq.heappush(self._queues.setdefault(kind, []), (job.number, next(self._numbers), self.now, job))
        self._due.add(kind)
        self.counts["waiting"] += 1

    def _dequeue(self, kind: object) -> None:
        heapq.heappop(self._queues[kind])
        if not self._queues[kind]:
            del self._queues[kind]
        self.counts["waiting"] -= 1

    def _begin(self, task: int, job: Job, since: float) -> None:
        self._running[task] = job
        self._requested.update(dict(job.row.resources))
        self.waits[job.row.priority].add(self.now - since)
        self._later(job.row.duration, TASK_ENDS, task)

    def _later(self, seconds: float, what: int, number: int) -> None:
        if seconds < math.inf:
            heapq.heappush(self._events, (self.now + seconds, what, number))

    def _finish(self, task: int) -> None:
        if task in self._running:
            self._change_demand(self._stop(task, "finished"), -1)

    def _interrupt(self, task: int, why: str) -> None:
        self._enqueue(self._stop(task, why))

    def _stop(self, task: int, why: str) -> Job:
        job = self._running.pop(task)
        self._scheduler.remove_pod(Key(NAMESPACE, str(task)))
        self._requested.subtract(dict(job.row.resources))
        self._due.update(self._queues)
        self.counts[why] += 1
        return job
