"""Graceful node shutdown: the node takes no more pods, and ends those that it has, the lowest priority first.

Source: upstream's pkg/kubelet/nodeshutdown.
"""

import asyncio
import signal
from collections.abc import Iterable
from contextlib import suppress

from moorings_core.base.log import get_logger
from moorings_core.ports.cluster import KubeletConfig, ShutdownGroup
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, uid_of
from moorings_core.ports.runtime import Runtime, RuntimeFailure

from .local_storage_eviction import SYSTEM_CRITICAL
from .node_status import NodeStatus
from .pod_workers import PodWorkers
from .termination import LEAST_SECONDS

log = get_logger(__name__)
PROBLEM = "node is shutting down"
REFUSAL = ("NodeShutdown", "Pod was rejected as the node is shutting down.")
VERDICT = ("Terminated", "Pod was terminated in response to imminent node shutdown.")
# The latter: how long the API server, which may be shutting down too, has for the last statuses
POLL_SECONDS = 0.1
REPORT_SECONDS = 5.0


def groups(config: KubeletConfig) -> list[ShutdownGroup]:
    """Return the groups of pods in the order in which they end. Pure."""
    if config.shutdown_grace_period_by_pod_priority:
        return sorted(config.shutdown_grace_period_by_pod_priority, key=lambda group: group.priority)
    critical = config.shutdown_grace_period_critical_pods
    return [ShutdownGroup(0, config.shutdown_grace_period - critical), ShutdownGroup(SYSTEM_CRITICAL, critical)]


def plan(pods: Iterable[Object], config: KubeletConfig) -> list[tuple[int, list[Object]]]:
    """Return the seconds and the pods of each group that has any; the first one also takes priorities below its own. Pure."""
    known = groups(config)
    members: list[list[Object]] = [[] for _ in known]
    for pod in pods:
        reached = [number for number, group in enumerate(known) if group.priority <= (pod["spec"].get("priority") or 0)]
        members[max(reached, default=0)].append(pod)
    return [(group.shutdown_grace_period_seconds, found) for group, found in zip(known, members, strict=True) if found]


class NodeShutdown:
    """A component of the agent: SIGPWR begins the shutdown, and `done` is set when the machine may go."""

    def __init__(self, runtime: Runtime, pods: PodWorkers, status: NodeStatus, config: KubeletConfig) -> None:
        self._runtime, self._pods, self._status, self._config = runtime, pods, status, config
        self._begun, self.done = asyncio.Event(), asyncio.Event()
        pods.admit_handlers.append(lambda pod: REFUSAL if self._begun.is_set() else None)

    @property
    def problem(self) -> str:
        """Why the node is not ready, "" before the shutdown."""
        return PROBLEM if self._begun.is_set() else ""

    async def run(self) -> None:
        """Wait for the signal and end the pods; then wait to be cancelled."""
        asyncio.get_running_loop().add_signal_handler(signal.SIGPWR, self._begun.set)
        await self._begun.wait()
        try:
            with suppress(TimeoutError, ApiError, OSError, RuntimeFailure):  # first, so that no successor of a pod is scheduled here
                async with asyncio.timeout(REPORT_SECONDS):
                    await self._status.report()
            if any(group.shutdown_grace_period_seconds for group in groups(self._config)):
                await self._terminate_pods()
        finally:
            self.done.set()
        await asyncio.Future()

    async def _terminate_pods(self) -> None:
        """A group begins when the containers of the one before have stopped, or its time is over."""
        for seconds, members in plan(self._pods.active(), self._config):
            log.info("terminating pods for the node's shutdown", pods=len(members), seconds=seconds)
            for pod in members:
                self._pods.disrupt(uid_of(pod), VERDICT, min(seconds, pod["spec"].get("terminationGracePeriodSeconds", 30)))
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds + LEAST_SECONDS):
                    for pod in members:
                        await _stopped(self._runtime, uid_of(pod))
        with suppress(TimeoutError, RuntimeFailure):
            async with asyncio.timeout(REPORT_SECONDS):
                while self._pods.active() or any(sandbox.ready for sandbox in await self._runtime.sandboxes()):
                    await asyncio.sleep(POLL_SECONDS)


async def _stopped(runtime: Runtime, uid: str) -> None:
    while True:
        with suppress(RuntimeFailure):
            if not any(container.state == "running" for container in await runtime.containers(uid)):
                return
        await asyncio.sleep(POLL_SECONDS)
