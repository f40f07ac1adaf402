"""States of moves, set up in a real API in memory and reconciled step by step."""

import json
from dataclasses import replace
from datetime import UTC, datetime

from moorings_core.base.component_helpers import volume_marks
from moorings_core.base.component_helpers.volume_matching import BOUND_BY_CONTROLLER
from moorings_core.client.resources import CONFIG_MAPS, NAMESPACES, NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, VOLUME_MOVES
from moorings_core.kubernetes.api.bootstrap import create_missing
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.controllers.controller_ref import reference_to
from moorings_core.kubernetes.controllers.framework import TrialCreate
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Key
from moorings_core.volumes import volume_moves as marks
from moorings_core.volumes.api import volume_move_crd
from moorings_core.volumes.controllers.moves.controller import VolumeMoveController
from moorings_core.volumes.controllers.moves.former_volumes import FormerVolumeController
from moorings_core.volumes.controllers.moves.start import FINALIZER
from moorings_core.volumes.controllers.moves.state import NEW, own_name
from moorings_core.volumes.planning.cluster_view import read_view
from moorings_testing import claim, node, pod, volume

from .move_world import OWNER, csi_node, storage_class

DATA = Key("default", "data")
HOSTNAME = "kubernetes.io/hostname"


def on_node(name):
    term = {"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": [name]}]}
    return {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}


class Scene:
    """The nodes n1 and n2, the classes `slow` and `fast`, and a second namespace `other`."""

    def __init__(self, api):
        self.api = api
        self.client = api.client
        self.controller_client = LocalClient(api.core, User("system:kube-controller-manager", ("system:authenticated",)))

    async def create(self):
        await self.api.create(*(made for _, made in volume_move_crd.objects()), storage_class("slow"), storage_class("fast"))
        stored = {"metadata": {"name": "moorings", "namespace": "kube-system"}, "data": {"cluster.yaml": "storage: []"}}
        await create_missing(self.client, [(NAMESPACES, {"metadata": {"name": "other"}}), (CONFIG_MAPS, stored)])
        for name in ("n1", "n2"):
            drivers = csi_node(name)
            drivers["spec"]["drivers"] += [
                {"name": f"{backend}.csi.moorings.dev", "nodeID": name} for backend in ("hostpath", "image", "btrfs")
            ]
            await self.api.create(node(name, labels={HOSTNAME: name}), drivers)
            await self.client.patch(NODES, name, "", {"spec": {"taints": None}})
        return self

    async def bound(self, name, namespace="default", move=None, **spec):
        """Create a claim on the volume NAMESPACE-NAME."""
        metadata = {"annotations": {BOUND_BY_CONTROLLER: "yes", "pv.kubernetes.io/bind-completed": "yes"}}
        if move:
            metadata |= {"labels": {volume_marks.MOVE: move["metadata"]["uid"]}, "ownerReferences": [reference_to(move)]}
        wanted = claim(name, namespace, storage_class="slow", volume=f"{namespace}-{name}", metadata=metadata)
        made = await self.controller_client.create(PERSISTENT_VOLUME_CLAIMS, wanted)
        await self.api.create(volume(f"{namespace}-{name}", storage_class="slow", claim=made, **spec))
        status = {"status": {"phase": "Bound", "capacity": {"storage": "1Gi"}}}
        return await self.client.patch(PERSISTENT_VOLUME_CLAIMS, name, namespace, status, subresource="status")

    async def former(self, name, owner, policy="Retain", **spec):
        metadata = {"annotations": {volume_marks.ROLE: volume_marks.FORMER, marks.POLICY: policy}}
        await self.api.create(volume(name, claim=owner, labels={marks.FORMER_OF: owner["metadata"]["uid"]}, metadata=metadata, **spec))
        await self.client.patch(PERSISTENT_VOLUMES, name, "", {"status": {"phase": "Released"}}, subresource="status")

    async def user(self, *claims, name="db", **spec):
        volumes = [{"name": used, "persistentVolumeClaim": {"claimName": used}} for used in claims]
        await self.api.create(pod(name, node="n1", ready=True, owner=OWNER, volumes=volumes, **spec))

    async def move(self, moved, spec, name="move", **status):
        namespace, claim_name, uid = (moved["metadata"][field] for field in ("namespace", "name", "uid"))
        owner = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "name": claim_name, "uid": uid}
        metadata = {"name": name, "namespace": namespace, "ownerReferences": [owner], "finalizers": [FINALIZER]}
        made = await self.client.create(VOLUME_MOVES, {"metadata": metadata, "spec": {"claimName": claim_name, **spec}})
        begun = made | {"status": {"claimUID": uid, "attempt": 1, **status}}
        return await self.client.update(VOLUME_MOVES, begun, subresource="status") if status else made

    async def copying(self, moved, target_node="n1"):
        """Create a move that is ready to hold the pods."""
        source = {"volume": moved["spec"]["volumeName"], "node": "n1", "pod": "sender"}
        made = await self.move(moved, {}, phase="Copying", source=source, sender={"converged": True})
        new = await self.bound(own_name(made, NEW), move=made, **on_node(target_node))
        target = {"volume": new["spec"]["volumeName"], "node": target_node, "pod": "receiver"}
        await self.client.patch(VOLUME_MOVES, "move", "default", {"status": {"target": target}}, subresource="status")

    async def volume(self, name):
        return await self.client.get(PERSISTENT_VOLUMES, name)

    async def annotate(self, name, annotations):
        await self.client.patch(PERSISTENT_VOLUMES, name, "", {"metadata": {"annotations": annotations}})

    async def reconcile(self, namespace="default", name="move"):
        """Reconcile a move, and the expiry of the volume `old`, until nothing is left to write; return the move's status."""
        for _ in range(30):
            if not await self._step(FormerVolumeController(), ("", "old")) and not await self._step(
                VolumeMoveController(), (namespace, name)
            ):
                return (await self.client.get(VOLUME_MOVES, name, namespace))["status"]
        raise AssertionError("the controllers never stop writing")

    async def step(self, name):
        """Reconcile a move once."""
        await self._step(VolumeMoveController(), ("default", name))

    async def _step(self, controller, key):
        view = await read_view(self.client)
        result = controller.reconcile(key, view, datetime.now(UTC))
        answers = {}
        while result.reads:
            answers |= {read: await self._answer(read) for read in result.reads}
            result = controller.reconcile(key, replace(view, answers=answers), datetime.now(UTC))
        return await self.controller_client.commit([intent.write for intent in result.intents])

    async def _answer(self, read):
        if isinstance(read, TrialCreate):
            try:
                return await self.controller_client.try_create(read.resource, json.loads(read.body))
            except ApiError as error:
                return error
        if not read.name:
            return await self.controller_client.list(read.resource, read.namespace)
        try:
            return await self.controller_client.get(read.resource, read.name, read.namespace)
        except NotFound as error:
            return error
