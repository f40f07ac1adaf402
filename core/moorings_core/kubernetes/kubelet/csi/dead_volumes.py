"""Deletes the pods whose volume has died, so that their controllers replace them and the volume is mounted again.

As in a failover, disruption budgets are not asked: such a pod can't work, and would otherwise keep its budget from ever recovering.
"""

import asyncio

from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.base.polling import is_set_within
from moorings_core.client.events import EventRecorder
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.lookup import delete_exactly
from moorings_core.client.resources import PODS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, is_deleting, owner_references_of, uid_of
from moorings_core.ports.storage import DEAD_VOLUME

from .client import CsiError
from .node_stage_publish import CsiMounter
from .published_volume import PublishedVolume

LOOK_SECONDS = 30.0
REASON = "VolumeDied"


class DeadVolumes:
    """Asks about each pod's own mount: a shared volume may work for a new pod while an old one has the dead mount."""

    def __init__(self, client: Client, mounter: CsiMounter, node: str, events: EventRecorder) -> None:
        self._client = client
        self._mounter = mounter
        self._node = node
        self._events = events
        self._work: KeyedWorker[PublishedVolume] = KeyedWorker("dead volume", self._check, at_once=4)

    async def run(self) -> None:
        """Look regularly, and when a driver refuses a dead volume, until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._work.run())
            while True:
                await is_set_within(self._mounter.met_dead_volume, LOOK_SECONDS)
                self._mounter.met_dead_volume.clear()
                for published in await asyncio.to_thread(self._mounter.mounted):
                    if not published.inline:  # its data would go with the pod
                        self._work.add(published)

    async def _check(self, published: PublishedVolume) -> None:
        try:
            answer = await self._mounter.stats(published)
        except CsiError:
            return  # the statistics report it
        if answer is None or not answer.volume_condition.message.startswith(DEAD_VOLUME):
            return
        for pod in (await self._client.list(PODS, fields=f"spec.nodeName={self._node}")).items:
            if uid_of(pod) == published.pod_uid and not is_deleting(pod):
                await self._replace(pod, f"{published.pv}: {answer.volume_condition.message}")

    async def _replace(self, pod: Object, cause: str) -> None:
        if not _has_successor(pod):
            self._events.event(pod, "Warning", REASON, f"{cause}. Nothing would replace this pod: delete it yourself", every=600)
            return
        self._events.event(pod, "Warning", REASON, f"{cause}. The pod is replaced")
        await delete_exactly(self._client, PODS, pod)


def _has_successor(pod: Object) -> bool:
    """Moves and backups look after their own pods."""
    has_controller = any(owner.get("controller") for owner in owner_references_of(pod))
    return has_controller and not is_mover(pod) and pod["status"].get("phase") not in ("Succeeded", "Failed")
