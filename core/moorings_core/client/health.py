"""The meaning of "done" for every change: the workloads, Services and claims that were healthy before it are healthy again."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from moorings_core.base.component_helpers import container_restarts, workload_health
from moorings_core.base.component_helpers.container_restarts import Restart
from moorings_core.base.component_helpers.workload_health import Baseline, Reading
from moorings_core.ports.client import Client
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.errors import ApiError, Forbidden, MooringsError
from moorings_core.ports.losses import Waiver, enumeration
from moorings_core.ports.objects import Key, Object, key_of, name_of, status_of, uid_of

from . import resources
from .paging import all_of, pages_of

CONTROLLERS = (
    resources.DEPLOYMENTS,
    resources.REPLICA_SETS,
    resources.STATEFUL_SETS,
    resources.DAEMON_SETS,
    resources.REPLICATION_CONTROLLERS,
)
POLL_SECONDS = 0.25
IDLE_FACTOR = 4
"""A pause lasts this many times as long as the survey before it, which limits the load on a large cluster"""
LEAST_SECONDS = 10.0
"""Even a command with a short timeout has to complete one survey"""
SETTLE_SECONDS = container_restarts.CRASH_SECONDS
"""How long a restarted container without a readiness probe has to stay up"""
SKIP_ADVICE = f"{Waiver.SKIP_HEALTH_CHECK.flag} continues without this check"


class Unhealthy(MooringsError):
    """Objects that were healthy before a change are not, or their health can't be read."""


@dataclass(frozen=True, slots=True)
class Survey:
    """The health of a cluster at one moment, and how long its probes need to notice a fault."""

    readings: Sequence[Reading]
    probe_seconds: float

    @property
    def notes(self) -> list[str]:
        """What a change can't be judged by."""
        ill = [str(reading) for reading in self.readings if reading.level.healthy < reading.level.wanted]
        return [f"already unhealthy: {enumeration(ill)}"] if ill else []


@dataclass(frozen=True, slots=True)
class ClusterObjects:
    """The objects that show a cluster's health. `controllers` are by kind."""

    nodes: Sequence[Object]
    pods: Sequence[Object]
    controllers: Mapping[str, Sequence[Object]]
    services: Sequence[Object]
    slices: Sequence[Object]
    claims: Sequence[Object]
    kills: Sequence[Object] = ()
    """The Events with the reason Killing"""

    @classmethod
    async def read(cls, client: Client) -> ClusterObjects:
        """List them. Raises ApiError, Unhealthy."""
        try:
            return cls(
                nodes=await all_of(client, resources.NODES),
                pods=await all_of(client, resources.PODS),
                controllers={resource.kind: await all_of(client, resource) for resource in CONTROLLERS},
                services=await all_of(client, resources.SERVICES),
                slices=await all_of(client, resources.ENDPOINT_SLICES),
                claims=await all_of(client, resources.PERSISTENT_VOLUME_CLAIMS),
                kills=await _kills(client),
            )
        except Forbidden as error:
            raise Unhealthy(f"the health of the workloads can't be read: {error}. {SKIP_ADVICE}") from None

    async def survey(self, *, without_nodes: Collection[str] = (), without_pods: Collection[Key] = ()) -> Survey:
        """Judge them as if some nodes and pods were gone. That runs in a thread, or a large cluster would hold up a server's requests."""
        return await asyncio.to_thread(self._judge, without_nodes, without_pods)

    def _judge(self, without_nodes: Collection[str], without_pods: Collection[Key]) -> Survey:
        nodes = {name_of(node) for node in self.nodes if is_ready(node)} - set(without_nodes)
        dying = container_restarts.being_killed(self.pods, self.kills)
        present = (pod for pod in self.pods if key_of(pod) not in without_pods)
        pods = [_as_not_ready(pod) if uid_of(pod) in dying or _is_in_restart_loop(pod) else pod for pod in present]
        readings = [
            *workload_health.of_workloads(self.controllers, pods, nodes, is_draining=bool(without_nodes)),
            *workload_health.of_services(self.services, self.slices),
            *workload_health.of_claims(self.claims),
        ]
        return Survey(readings, workload_health.probe_seconds(pods))


async def _kills(client: Client) -> list[Object]:
    try:
        return [event async for event in pages_of(client, resources.EVENTS, fields=f"reason={container_restarts.KILLING}")]
    except Forbidden:  # a role need not include Events, and the restart shows after the grace period
        return []


def _is_in_restart_loop(pod: Object) -> bool:
    return any(restart.is_repeated and restart.is_on_probation(time.time()) for restart in container_restarts.restarts_of(pod))


def _as_not_ready(pod: Object) -> Object:
    return pod | {"status": status_of(pod) | {"conditions": []}}


async def survey(client: Client, *, without_nodes: Collection[str] = ()) -> Survey:
    """Read a cluster's health, as if some nodes were gone. Raises ApiError, Unhealthy."""
    objects = await ClusterObjects.read(client)
    return await objects.survey(without_nodes=without_nodes)


class _Recovery:
    """The objects of a baseline that have not been seen healthy yet."""

    def __init__(self, baseline: Baseline, settle_seconds: float) -> None:
        self._baseline = baseline
        self._settle_seconds = settle_seconds
        self._healthy_since: dict[str, float] = {}
        self._restarts_seen: dict[tuple[str, Restart], float] = {}
        self.probation = 0.0
        """The longest time that a restarted container had to stay up"""

    def awaited(self, readings: Sequence[Reading]) -> list[str]:
        problems = {}
        for reading in readings:
            if self._baseline.is_missed_by(reading):
                self._healthy_since.pop(reading.id, None)
                problems[reading.id] = str(reading)
            elif reading.id not in self._baseline.levels:
                continue
            elif seconds := self._probation_of(reading):
                self.probation = max(self.probation, seconds)
                problems[reading.id] = f"{reading.name.kind} {reading.name} has restarted, and has not stayed up for {seconds:g} s"
            elif self._is_settling(reading):
                problems[reading.id] = f"{reading.name.kind} {reading.name} has not stayed up for {self._settle_seconds:g} s"
        self._baseline = Baseline({name: self._baseline.levels[name] for name in problems})
        return list(problems.values())

    def _probation_of(self, reading: Reading) -> float:
        """Return how long its restarted containers have to stay up, or 0 if they have. The observation helps if a node's clock is ahead."""
        unproven = []
        for restart in reading.restarts:
            observed = time.monotonic() - self._restarts_seen.setdefault((reading.id, restart), time.monotonic())
            if restart.is_on_probation(time.time()) and observed < restart.probation:
                unproven.append(restart.probation)
        return max(unproven, default=0.0)

    def _is_settling(self, reading: Reading) -> bool:
        """This machine's own observation ends the wait if a node's clock is ahead, or new pods keep coming."""
        observed = time.monotonic() - self._healthy_since.setdefault(reading.id, time.monotonic())
        return max(observed, time.time() - reading.started) < self._settle_seconds


async def await_health(
    client: Client,
    baseline: Baseline,
    seconds: float,
    change: str,
    progress: Callable[[str], Awaitable[None]],
    without_nodes: Collection[str] = (),
    *,
    restarts_pods: bool = False,
) -> None:
    """Return once each object of a baseline has been seen at its level, or is deleted. Raises Unhealthy, which names the others.

    They need not be healthy at the same moment, which a large cluster never is. progress: gets what is awaited.
    """
    problem = "the API does not answer"
    settle_seconds = SETTLE_SECONDS if restarts_pods else 0
    recovery = _Recovery(baseline, settle_seconds)
    deadline = asyncio.get_running_loop().time() + max(seconds, LEAST_SECONDS)
    with suppress(TimeoutError):
        async with asyncio.timeout_at(deadline + settle_seconds) as limit:
            while baseline.levels:
                started = time.monotonic()
                try:
                    readings = (await survey(client, without_nodes=without_nodes)).readings
                except (ApiError, OSError) as error:  # the change may be a restart of the server
                    problem = f"the API does not answer: {error}"
                else:
                    if not (problem := enumeration(recovery.awaited(readings))):
                        break
                    limit.reschedule(deadline + max(settle_seconds, recovery.probation))
                    await progress(f"the workloads to recover: {problem}")
                await asyncio.sleep(max(POLL_SECONDS, min(IDLE_FACTOR * (time.monotonic() - started), LEAST_SECONDS)))
            return
    raise Unhealthy(f"not healthy again after {change}: {problem}. `kubectl describe` shows why; {SKIP_ADVICE}")


class HealthCheck:
    """A command's check: `record` before a change, and `confirm` after each of its steps. Both raise Unhealthy."""

    def __init__(self, client: Client, seconds: float, waivers: Collection[Waiver], say: Callable[[str], None]) -> None:
        self._client = client
        self._seconds = seconds
        self._is_skipped = Waiver.SKIP_HEALTH_CHECK in waivers
        self._say = say
        self.baseline = Baseline({})
        self._awaited = ""

    async def record(self) -> None:
        """Record what is healthy now."""
        if self._is_skipped:
            return
        found = await survey(self._client)
        self.baseline = Baseline.of(found.readings)
        for note in found.notes:
            self._say(f"  {note}")

    async def confirm(self, change: str, without_nodes: Collection[str] = (), *, restarts_pods: bool = False) -> None:
        """Wait until all of that is healthy again, without the help of nodes that are about to go."""
        await await_health(self._client, self.baseline, self._seconds, change, self._show, without_nodes, restarts_pods=restarts_pods)

    async def _show(self, awaited: str) -> None:
        if awaited != self._awaited:
            self._awaited = awaited
            self._say(f"  waiting for {awaited}")
