"""The eviction manager: sets the node's pressure conditions, reclaims disk, and evicts one pod at a time while a threshold is met."""

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Sequence

from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import Metric, register_source
from moorings_core.client.events import EventRecorder
from moorings_core.kubernetes.kubelet.node_events import reference
from moorings_core.kubernetes.kubelet.pod_state import PodSettings
from moorings_core.kubernetes.kubelet.pod_workers import EVICTION_SECONDS, PodWorkers
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, name_of, namespace_of, uid_of
from moorings_core.ports.runtime import RuntimeFailure

from . import ranking, thresholds
from .signals import Signals
from .thresholds import INODES, STORAGE, Observation, Pressure, Threshold

log = get_logger(__name__)
CLEANUP_SECONDS = 30.0
"""How long an evicted pod's clean-up is waited for before the next one is chosen. Source: podCleanupTimeout"""


class EvictionManager:
    """A component of the agent. delete_images: deletes all unused images."""

    def __init__(
        self, pods: PodWorkers, signals: Signals, delete_images: Callable[[], Awaitable[None]], settings: PodSettings, events: EventRecorder
    ) -> None:
        self._pods, self._signals, self._delete_images, self._settings, self._events = pods, signals, delete_images, settings, events
        self._thresholds = thresholds.configured(settings.kubelet)
        self._pressure = Pressure()
        self._observations: dict[str, Observation] = {}
        self._evicted: Counter[str] = Counter()

    def conditions(self) -> Sequence[str]:
        """Return the pressure conditions that are true."""
        return self._pressure.conditions(time.monotonic(), self._settings.kubelet.eviction_pressure_transition_period)

    def admit(self, pod: Object) -> tuple[str, str] | None:
        """Return (reason, message) if a new pod is rejected."""
        return ranking.refusal(pod, self.conditions())

    async def run(self) -> None:
        """Watch the node until cancelled."""
        with register_source(self._measures):
            while True:
                try:
                    if await self._synchronize():
                        continue
                except (RuntimeFailure, OSError) as error:
                    log.warning("eviction failed, retrying", error=str(error))
                await asyncio.sleep(self._settings.timing.storage_look)

    async def _observe(self) -> Threshold | None:
        self._observations = await self._signals.observe()
        self._pressure = self._pressure.after(self._thresholds, self._observations, time.monotonic())
        return self._pressure.due(time.monotonic())

    async def _synchronize(self) -> bool:
        """Return whether a pod was evicted."""
        threshold = await self._observe()
        if threshold is None or not self._pods.pods.has_synced:
            return False
        self._events.event(reference(self._settings.node), "Warning", "EvictionThresholdMet", f"Attempting to reclaim {threshold.resource}")
        if threshold.resource in (STORAGE, INODES):
            threshold = await self._reclaim_disk()
        return threshold is not None and await self._evict(threshold)

    async def _reclaim_disk(self) -> Threshold | None:
        """Return the threshold to act on afterwards."""
        for reclaim in (self._pods.remove_ended, self._delete_images):
            try:
                await reclaim()
            except (MooringsError, OSError) as error:  # a full disk is just when runtimes fail
                log.warning("reclaiming disk space failed", error=str(error))
            if (threshold := await self._observe()) is None or threshold.resource not in (STORAGE, INODES):
                break
        return threshold

    async def _evict(self, threshold: Threshold) -> bool:
        active = self._pods.active()
        usage = await self._signals.usage(active, threshold)
        if await self._observe() != threshold:  # measuring takes time, in which the space of deleted images may have come back
            return False
        for pod in sorted(ranking.ranked(active, threshold.resource, usage), key=self._pods.tier_of, reverse=True):
            uid, grace = uid_of(pod), self._grace(pod, threshold)
            if self._pods.evict(uid, ranking.message(pod, threshold, self._observations[threshold.signal], usage.get(uid)), grace):
                log.warning("pod evicted", pod=name_of(pod), namespace=namespace_of(pod), signal=threshold.signal)
                self._evicted[threshold.signal] += 1
                await self._pods.removed(uid, grace + CLEANUP_SECONDS)
                return True
        return False

    def _grace(self, pod: Object, threshold: Threshold) -> float:
        if threshold.grace is None:
            return EVICTION_SECONDS
        return float(min(self._settings.kubelet.eviction_max_pod_grace_period, pod["spec"].get("terminationGracePeriodSeconds", 30)))

    def _measures(self) -> Iterable[Metric]:
        text = "Pods evicted for what they took"
        return [Metric("kubelet_evictions", text, (("eviction_signal", signal),), count) for signal, count in self._evicted.items()]
