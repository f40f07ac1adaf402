"""Mover pods of a node: one task for each, from when it appears until it is deleted."""

import asyncio
from functools import partial
from importlib import import_module

from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.base.supervise import ChangingComponents
from moorings_core.ports.objects import Object, uid_of

from .node import MoverNode


class MoverPods:
    """A component of the agent."""

    def __init__(self, node: MoverNode) -> None:
        self._node = node
        self._pods: dict[str, Object] = {}
        self._changed = asyncio.Event()
        node.pods.pods.on_change(self._pod_changed)

    async def run(self) -> None:
        """Serve until cancelled."""
        async with ChangingComponents("volume mover") as movers:
            while True:
                self._changed.clear()
                pods = [(uid, "deletionTimestamp" in pod["metadata"], pod) for uid, pod in self._pods.items()]
                await movers.keep({(uid, ends): partial(self._run, pod, ends=ends) for uid, ends, pod in pods})
                await self._changed.wait()

    def _pod_changed(self, old: Object | None, new: Object | None) -> None:
        if old is not None and self._pods.pop(uid_of(old), None) is not None:
            self._changed.set()
        if new is not None and is_mover(new):
            self._pods[uid_of(new)] = new
            self._changed.set()

    async def _run(self, pod: Object, *, ends: bool) -> None:
        await asyncio.to_thread(import_module, f"{__package__}.mover")
        from . import mover

        await (mover.end if ends else mover.run)(self._node, pod)
        await asyncio.Event().wait()
