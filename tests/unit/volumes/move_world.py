"""The controllers of moves and of binding on a real API in memory; provisioner and agents are played here, the data is a text."""

import asyncio
from contextlib import asynccontextmanager, suppress

from moorings_core.base.component_helpers.volume_marks import HOLD, is_mover
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUME_MOVES
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.controllers.manager import Manager
from moorings_core.kubernetes.controllers.pvc_pv_protection import ClaimProtection
from moorings_core.kubernetes.controllers.volumes.pv_controller_base import PersistentVolumeController
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import annotation_of
from moorings_core.volumes.api import volume_move_crd
from moorings_core.volumes.controllers.moves.controller import VolumeMoveController
from moorings_core.volumes.volume_moves import phase_of
from moorings_testing import claim, node, pod, until, volume

DRIVER, OWNER = "csi.example.com", {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "uid": "1"}}


def storage_class(name, **fields):
    fixed = {"provisioner": DRIVER, "volumeBindingMode": "WaitForFirstConsumer"}
    return {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name}, **fixed, **fields}


def csi_node(name):
    drivers = [{"name": DRIVER, "nodeID": name}]
    return {"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": name}, "spec": {"drivers": drivers}}


class Crashing(LocalClient):
    """The controllers' client: its process ends after a number of writes, in the middle of a batch if need be."""

    def __init__(self, world, writes):
        super().__init__(world.api.core, User("system:kube-controller-manager", ("system:authenticated",)))
        self._world, self._left, self.ended = world, writes, asyncio.Event()

    async def commit(self, writes):
        answers = []
        for write in writes:
            if self._left == 0:
                self.ended.set()
                await asyncio.Event().wait()
            self._left -= write.resource.plural != "events"
            answers += await super().commit([write])
            await self._world.check()
        return answers


class World:
    """The claim `data` on the volume `old`, and a pod `db-0` that writes to it whenever it may."""

    def __init__(self, api):
        self.api, self.client = api, api.client
        self.content, self.acknowledged, self.is_stopped, self.broken = {"old": 0}, 0, False, []

    async def create(self):
        await self.api.create(*(made for _, made in volume_move_crd.objects()), storage_class("slow"), storage_class("fast"))
        await self.api.create(node("n1"), csi_node("n1"))
        made = await self.api.create(claim("data", storage_class="slow"))
        await self.api.create(self._provisioned("old", made), pod("db-0", node="n1", ready=True, owner=OWNER, volumes=self.using("data")))
        return self

    @staticmethod
    def using(name):
        return [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]

    async def move(self, name="move", **spec):
        made = {"metadata": {"name": name, "namespace": "default"}, "spec": {"claimName": "data", **spec}}
        return await self.client.create(VOLUME_MOVES, made)

    async def get(self, resource, name):
        return await self.client.get(resource, name, "default" if resource.namespaced else "")

    async def names(self, resource):
        return sorted(each["metadata"]["name"] for each in (await self.client.list(resource)).items)

    async def status(self, name="move"):
        return (await self.get(VOLUME_MOVES, name)).get("status", {})

    async def says(self, words, name="move"):
        async def said():
            return words in (await self.status(name)).get("message", "")

        await until(said, f"the move says {words!r}")

    async def check(self):
        """Note it if the claim's volume lacks a write, or could be deleted or given away."""
        bound = (await self.get(PERSISTENT_VOLUME_CLAIMS, "data"))["spec"].get("volumeName")
        if bound:
            found = await self.get(PERSISTENT_VOLUMES, bound)
            if self.content.get(bound) != self.acknowledged or self._is_deletable(found) or not found["spec"].get("claimRef"):
                self.broken.append(found)

    def controllers(self):
        return [VolumeMoveController(), PersistentVolumeController(), ClaimProtection()]

    @asynccontextmanager
    async def running(self, writes=-1):
        """Run everything; yield the event that is set when the controllers have done so many writes."""
        client = Crashing(self, writes)
        manager = Manager(client, self.api.core.config, resources=[])
        manager.controllers = self.controllers()
        async with asyncio.TaskGroup() as tasks:
            work = [tasks.create_task(manager.run()), tasks.create_task(self._nodes())]
            yield client.ended
            for task in work:
                task.cancel()
        assert not self.broken

    async def _nodes(self):
        while True:
            for step in (self._write, self._provision, self._send, self._end_pods, self._reclaim):
                with suppress(ApiError):
                    await step()
            await asyncio.sleep(0.005)

    async def _write(self):
        found = await self.get(PERSISTENT_VOLUME_CLAIMS, "data")
        self.is_stopped &= bool(annotation_of(found, HOLD))
        if not self.is_stopped and found["spec"].get("volumeName"):
            self.acknowledged = self.content[found["spec"]["volumeName"]] = self.content[found["spec"]["volumeName"]] + 1

    async def _provision(self):
        for each in (await self.client.list(PERSISTENT_VOLUME_CLAIMS)).items:
            if each["metadata"]["name"].endswith("-new") and not each["spec"].get("volumeName"):
                await self.api.create(self._provisioned(f"pvc-{each['metadata']['uid']}", each))

    def _provisioned(self, name, made):
        marks = {"annotations": {"pv.kubernetes.io/provisioned-by": DRIVER}}
        fields = {"storage_class": made["spec"]["storageClassName"], "persistentVolumeReclaimPolicy": "Delete"}
        return volume(name, claim=made, metadata=marks, **fields)

    async def _send(self):
        for move in (await self.client.list(VOLUME_MOVES)).items:
            status = move.get("status", {})
            sender = {"session": "one", "converged": True} | status.get("sender", {})
            if phase_of(move) == "Holding" and sender.get("verifiedAttempt") != status["attempt"]:
                self.is_stopped, sender["verifiedAttempt"] = True, status["attempt"]
                self.content[status["target"]["volume"]] = self.content[status["source"]["volume"]]
            if phase_of(move) in ("Copying", "Holding") and sender != status.get("sender"):
                await self.client.update(VOLUME_MOVES, move | {"status": status | {"sender": sender}}, subresource="status")

    async def _end_pods(self):
        for each in (await self.client.list(PODS)).items:
            if is_mover(each) and "deletionTimestamp" in each["metadata"]:
                await self.client.delete(PODS, each["metadata"]["name"], "default", grace=0)

    async def _reclaim(self):
        for each in (await self.client.list(PERSISTENT_VOLUMES)).items:
            if self._is_deletable(each):
                self.content.pop(each["metadata"]["name"], None)
                await self.client.patch(PERSISTENT_VOLUMES, each["metadata"]["name"], "", {"metadata": {"finalizers": None}})
                await self.client.delete(PERSISTENT_VOLUMES, each["metadata"]["name"])

    @staticmethod
    def _is_deletable(found):
        return found["status"].get("phase") == "Released" and found["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
