"""`move_world` for the switch of upstream's Kubernetes. Played here too: the kubelet, the pod's owner, and a GitOps controller."""

from contextlib import suppress

from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STATEFUL_SETS, VOLUME_MOVES
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import finalizers_of, is_deleting, name_of, uid_of
from moorings_core.volumes.controllers.moves.controller import VolumeMoveController
from moorings_core.volumes.controllers.moves.upstream.movers import MoverImage
from moorings_core.volumes.controllers.moves.upstream.switch import Recreating
from moorings_core.volumes.volume_moves import phase_of
from moorings_testing import claim, pod

from .move_world import OWNER, World

READY = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}


class RecreatingWorld(World):
    """mounted: the volume of each pod that has started, by its uid."""

    def __init__(self, api):
        super().__init__(api)
        self.mounted = {}
        self.fights = True

    def controllers(self):
        return [VolumeMoveController(Recreating(MoverImage("moorings"))), *super().controllers()[1:]]

    async def check(self):
        """Note it unless a volume that nothing would delete or give away has every write."""
        volumes = (await self.client.list(PERSISTENT_VOLUMES)).items
        safe = [name_of(each) for each in volumes if not self._is_deletable(each) and each["spec"].get("claimRef")]
        if self.acknowledged not in map(self.content.get, safe):
            self.broken.append(volumes)

    async def _write(self):
        await self._orphan()
        if self.fights:
            with suppress(ApiError):
                await self.client.create(PERSISTENT_VOLUME_CLAIMS, claim("data", storage_class="slow"))
                self.broken.append("another program has created the claim")
        try:
            writer = await self.get(PODS, "db-0")
        except NotFound:
            writer = await self.api.create(pod("db-0", node="n1", owner=OWNER, volumes=self.using("data")))
        if uid_of(writer) not in self.mounted:
            await self._mount(writer)
        if volume := self.mounted.get(uid_of(writer)):
            if self.content.get(volume) != self.acknowledged:
                self.broken.append(f"a pod runs on {volume}, which lacks writes")
            self.acknowledged = self.content[volume] = self.acknowledged + 1

    async def _mount(self, writer):
        """Source: upstream's pkg/kubelet/volumemanager/populator, getPVCExtractPV and getPVSpec."""
        found = await self.get(PERSISTENT_VOLUME_CLAIMS, "data")
        if found["status"].get("phase") == "Bound":
            volume = await self.get(PERSISTENT_VOLUMES, found["spec"]["volumeName"])
            if volume["spec"]["claimRef"].get("uid") == uid_of(found):
                self.mounted[uid_of(writer)] = name_of(volume)
                await self.client.patch(PODS, "db-0", "default", READY, subresource="status")

    async def _orphan(self):
        for resource in (PERSISTENT_VOLUME_CLAIMS, STATEFUL_SETS):
            for each in (await self.client.list(resource)).items:
                if "orphan" in finalizers_of(each):
                    left = [name for name in finalizers_of(each) if name != "orphan"]
                    await self.client.update(resource, each | {"metadata": each["metadata"] | {"finalizers": left}})

    async def _send(self):
        for move in (await self.client.list(VOLUME_MOVES)).items:
            status = move.get("status", {})
            sender = {"session": "one", "converged": True} | status.get("sender", {})
            if phase_of(move) == "Holding":
                sender["stopAttempt"] = status["attempt"]
                if status.get("stoppedAttempt") == status["attempt"] != sender.get("verifiedAttempt"):
                    sender["verifiedAttempt"] = status["attempt"]
                    self.content[status["target"]["volume"]] = self.content[status["source"]["volume"]]
            if phase_of(move) in ("Copying", "Holding") and sender != status.get("sender"):
                await self.client.update(VOLUME_MOVES, move | {"status": status | {"sender": sender}}, subresource="status")

    async def _end_pods(self):
        for each in (await self.client.list(PODS)).items:
            if is_deleting(each):
                await self.client.delete(PODS, name_of(each), "default", grace=0)
            elif is_mover(each) and each["status"].get("phase") != "Running":
                await self.client.patch(PODS, name_of(each), "default", READY, subresource="status")
