"""The agent's side of a pause for a backup. `volumes.pod_pauses` has the protocol."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from moorings_core.base.log import get_logger
from moorings_core.base.supervise import ChangingComponents
from moorings_core.client.resources import PODS
from moorings_core.ports import timestamps
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, is_deleting, key_of, name_of, uid_of
from moorings_core.volumes.pod_pauses import CONDITION, INTERRUPTED, LEASE_SECONDS, PAUSED, RESUME, RESUMED, answer_of, request_of

from .freezer import Freezer
from .node import MoverNode

log = get_logger(__name__)
MARKER = "paused"
"""A file in the directory of a paused pod, with its cgroup"""


class PausedPods:
    """A component of the agent."""

    def __init__(self, node: MoverNode) -> None:
        self._node = node
        self._pauses: dict[str, _Pause] = {}
        self._changed = asyncio.Event()
        node.pods.pods.on_change(self._pod_changed)

    async def run(self) -> None:
        """Serve until cancelled."""
        await asyncio.to_thread(self._thaw_leftovers)
        async with ChangingComponents("pod pause") as running:
            while True:
                self._changed.clear()
                await running.keep({pause: pause.run for pause in self._pauses.values()})
                await self._changed.wait()

    def _thaw_leftovers(self) -> None:
        """Thaw the pods of an agent that was killed together with its guards."""
        for uid in self._node.volumes.leftovers():
            marker = self._node.volumes.pod_directory(uid) / MARKER
            with suppress(FileNotFoundError, NotADirectoryError):
                if cgroup := marker.read_text():
                    Freezer(cgroup).thaw()
                marker.unlink()

    def _pod_changed(self, old: Object | None, new: Object | None) -> None:
        pause = self._pauses.pop(uid_of(old), None) if old else None
        if pause is not None:
            self._changed.set()
        if new is not None and (request := request_of(new)):
            if pause is None or (pause.uid, pause.token) != (uid_of(new), request.token):
                pause = _Pause(self._node, new, request.token)
            pause.observe(new, request.renewal)
            self._pauses[pause.uid] = pause
            self._changed.set()


class _Pause:
    """One pause of one pod. A pod is frozen at most once for a token, so its outcome covers the whole time."""

    def __init__(self, node: MoverNode, pod: Object, token: str) -> None:
        self._node = node
        self._pod = pod
        self.uid = uid_of(pod)
        self.token = token
        self._renewal = ""
        self._renewed = asyncio.Event()
        earlier = answer_of(pod, token)
        self._outcome = INTERRUPTED if earlier == PAUSED else earlier

    def observe(self, pod: Object, renewal: str) -> None:
        """Take a new version of the pod."""
        if renewal != self._renewal or is_deleting(pod):
            self._renewed.set()
        self._pod, self._renewal = pod, renewal

    async def run(self) -> None:
        """Pause, answer, and wait to be cancelled. Raises ApiError, after which only the answer is repeated."""
        if not self._outcome:
            self._outcome = INTERRUPTED
            try:
                if self._renewal != RESUME and await self._pause():
                    self._outcome = RESUMED
            except (OSError, ApiError) as error:
                log.warning("pause for a backup failed", pod=name_of(self._pod), error=str(error) or "it was not renewed")
        await self._answer(self._outcome)
        await asyncio.Event().wait()

    async def _pause(self) -> bool:
        """Return whether nothing of the pod has run until the request to resume."""
        cgroup = self._node.pods.cgroups.parent(self._pod)
        freezer = Freezer(cgroup)
        if freezer.is_absent and self._pod["status"].get("phase") == "Pending":
            return await self._hold(lambda: None) and freezer.is_absent
        marker = self._node.volumes.pod_directory(self.uid) / MARKER
        await asyncio.to_thread(marker.write_text, cgroup)
        try:
            with self._node.pods.probers.suspended(self.uid):
                async with freezer.frozen(LEASE_SECONDS) as renew:
                    return await self._hold(renew) and freezer.is_frozen
        finally:
            marker.unlink(missing_ok=True)

    async def _hold(self, renew: Callable[[], None]) -> bool:
        async with asyncio.timeout(LEASE_SECONDS):
            await self._answer(PAUSED)
        while self._renewal != RESUME and not is_deleting(self._pod):
            renew()
            self._renewed.clear()
            async with asyncio.timeout(LEASE_SECONDS):
                await self._renewed.wait()
        return self._renewal == RESUME

    async def _answer(self, reason: str) -> None:
        condition = {"type": CONDITION, "status": str(reason == PAUSED), "reason": reason, "message": self.token}
        condition["lastTransitionTime"] = timestamps.now()
        change = {"metadata": {"uid": self.uid}, "status": {"conditions": [condition]}}
        key = key_of(self._pod)
        await self._node.client.patch(PODS, key.name, key.namespace, change, type="strategic", subresource="status")
