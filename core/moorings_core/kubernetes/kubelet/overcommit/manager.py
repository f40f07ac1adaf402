"""The over-commit manager: keeps the reservations, says what the node offers, and throttles and evicts reclaimed pods."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from datetime import datetime

from moorings_core.base.component_helpers import reclaimed
from moorings_core.base.component_helpers.reclaimed import is_reclaimed
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.base.values.quantity import canonical, to_int, to_milli
from moorings_core.kubernetes.kubelet.container_spec import pod_resources
from moorings_core.kubernetes.kubelet.pod_state import PodSettings
from moorings_core.kubernetes.kubelet.pod_workers import EVICTION_SECONDS, PodWorkers
from moorings_core.ports.objects import Object, annotations_of, name_of, namespace_of, status_of, uid_of
from moorings_core.ports.runtime import Resources, RuntimeFailure

from . import reclaimed_pods, reservations
from .meter import SYSTEM, Meter
from .reservations import Amounts, Demand

log = get_logger(__name__)
LEAST_SECONDS = 1.0
"""Between two readings: a mean of cpu over less says little"""


class OvercommitManager:
    """A component of the agent. It keeps nothing that a restart could not estimate again."""

    def __init__(self, pods: PodWorkers, meter: Meter, settings: PodSettings) -> None:
        self._pods, self._meter, self._settings, self._config = pods, meter, settings, settings.kubelet.overcommit
        self._allocatable = Amounts(to_milli(settings.allocatable["cpu"]), to_int(settings.allocatable["memory"]))
        self._reservations: dict[str, Amounts] = {}
        self._offered: Amounts | None = None
        self._cpu_share = 1.0
        self._limited: dict[str, float] = {}
        self._admitted: set[str] = set()
        self._pod_came = asyncio.Event()

    def resources(self) -> Mapping[str, str] | None:
        """Return the extended resources of the node; None until they are measured."""
        if self._offered is None:
            return None
        amounts = {name: canonical(int(amount)) for name, amount in zip(reclaimed_pods.NAMES, self._offered, strict=True)}
        return amounts | {reclaimed.PODS: self._settings.allocatable["pods"]}

    def admit(self, pod: Object) -> tuple[str, str] | None:
        """Return (reason, message) if a new pod is rejected; an ordinary one never is."""
        if not is_reclaimed(pod):
            self._pod_came.set()
            return None
        uid = uid_of(pod)
        others = [each for each in self._reclaimed() if uid_of(each) != uid]
        if (found := reclaimed_pods.refusal(pod, others, self._offered)) is None:
            self._admitted.add(uid)
        return found

    def limits_of(self, pod: Object) -> Resources:
        """Return the limits of any pod's cgroup."""
        return reclaimed_pods.limits_of(pod, self._cpu_share) if is_reclaimed(pod) else pod_resources(pod)

    async def run(self) -> None:
        """Watch the node until cancelled."""
        while True:
            self._pod_came.clear()
            try:
                await self._synchronize()
            except (RuntimeFailure, OSError) as error:
                log.warning("measuring for over-commit failed, retrying", error=str(error))
            await asyncio.sleep(LEAST_SECONDS)
            await is_set_within(self._pod_came, 0 if self._offered is None else self._settings.timing.storage_look - LEAST_SECONDS)

    async def _synchronize(self) -> None:
        if (reading := await self._meter.read()) is None or not self._pods.pods.has_synced:
            return
        usage, elapsed = reading
        self._reservations = reservations.reserve(self._reservations, await self._demands(usage), elapsed, self._config)
        free = reservations.reclaimable(self._allocatable, self._reservations.values())
        self._offered = reservations.offered(self._offered or Amounts(), free, self._allocatable)
        pods = self._reclaimed()
        self._admitted = {uid_of(pod) for pod in pods}
        self._evict(await asyncio.to_thread(reclaimed_pods.victims, pods, usage, free), free)
        self._cpu_share = await asyncio.to_thread(reclaimed_pods.cpu_share, pods, self._offered)
        await asyncio.to_thread(self._throttle, [pod for pod in pods if uid_of(pod) in usage])

    async def _demands(self, usage: Mapping[str, Amounts]) -> dict[str, Demand]:
        pods = await asyncio.to_thread(_demands, self._pods.active(), usage, time.time())
        return pods | {SYSTEM: Demand(Amounts(), usage[SYSTEM], float("inf"))}

    def _reclaimed(self) -> list[Object]:
        """Return the reclaimed pods that were admitted, also before a restart of the agent."""
        pods = filter(is_reclaimed, self._pods.active())
        return [pod for pod in pods if uid_of(pod) in self._admitted or "startTime" in status_of(pod)]

    def _evict(self, victims: Sequence[Object], free: Amounts) -> None:
        text = f"The node's other pods need the memory that was reclaimed from them: {int(free.memory) >> 20}Mi are left."
        for pod in victims:
            if self._pods.evict(uid_of(pod), text, EVICTION_SECONDS):
                log.warning("reclaimed pod evicted", pod=name_of(pod), namespace=namespace_of(pod))

    def _throttle(self, running: Sequence[Object]) -> None:
        for pod in running:
            if self._limited.get(uid_of(pod)) != self._cpu_share:
                self._pods.cgroups.limit(pod)
        self._limited = {uid_of(pod): self._cpu_share for pod in running}


def _demands(pods: Sequence[Object], usage: Mapping[str, Amounts], now: float) -> dict[str, Demand]:
    """Return what the ordinary pods ask for and use; one without a running container keeps its whole request."""
    found = {}
    for pod in pods:
        if not is_reclaimed(pod):
            uid = uid_of(pod)
            age = _age(pod, now) if uid in usage else 0
            found[uid] = Demand(reclaimed_pods.request_of(pod, ("cpu", "memory")), usage.get(uid, Amounts()), age)
    return found


def _age(pod: Object, now: float) -> float:
    started = status_of(pod).get("startTime")
    keeps = annotations_of(pod).get(reclaimed.KEEP) == "true"
    return 0 if keeps or not started else now - datetime.fromisoformat(started).timestamp()
