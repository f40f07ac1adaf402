"""The external-resizer: expands volumes of claims that request more, first the volume, then its file system.

    status.allocatedResources          what the driver was asked for, written before it is asked: quota counts the greater of both
    status.allocatedResourceStatuses   ControllerResizeInProgress, ControllerResizeInfeasible, NodeResizePending,
                                       NodeResizeInProgress, NodeResizeInfeasible; absent when all is done

A local volume has no driver: an administrator makes its device larger and writes the PersistentVolume's capacity, and the node that has it
mounted grows the file system.

A size that a driver cannot give is marked infeasible; the claim may then ask for less, though never less than it has.
Source: external-resizer and the kubelet's volume manager (KEP-1790), and its plugin of local volumes.
"""

import asyncio
from collections.abc import Sequence

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.values.quantity import parse, to_int
from moorings_core.client.editing import only_for
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from moorings_core.kubernetes.kubelet.csi import secrets
from moorings_core.kubernetes.kubelet.csi.capability import capability_of
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.kubernetes.kubelet.csi.node_stage_publish import CsiMounter
from moorings_core.kubernetes.kubelet.volumes import local_volumes
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Conflict
from moorings_core.ports.objects import Key, Object, key_of, name_of, namespace_of

from .driver_assignment import Assignment, HasDrivers
from .quantities import quantity
from .retry_triggers import is_retry_triggered

EXPANDS = "EXPAND_VOLUME"
INFEASIBLE = ("INVALID_ARGUMENT", "OUT_OF_RANGE", "NOT_FOUND")
IN_USE = "FAILED_PRECONDITION"
RETRY_SECONDS = 5.0


class Resizer:
    """Grows the volumes that this agent answers for, and the file systems that are mounted on this node."""

    def __init__(self, client: Client, reach: Assignment, plugins: HasDrivers, mounted: CsiMounter | None, events: EventRecorder) -> None:
        """mounted None: in the server, which leaves file systems to the nodes."""
        self._client, self._assignment, self._plugins, self._mounted, self._events = client, reach, plugins, mounted, events
        self._claims: Informer
        self._volumes: Informer
        self._here: set[Key] = set()
        """Claims whose volume has been mounted on this node"""
        self._failed: set[str] = set()
        """Volumes whose file system the driver has refused to grow to the size that is asked for"""
        self.work: KeyedWorker[Key] = KeyedWorker("resize", self._claim, patient=True)

    def listen(self, claims: Informer, volumes: Informer) -> None:
        """Work on claims that change, and on those whose volume is mounted."""
        self._claims, self._volumes = claims, volumes
        claims.on_change(self._changed)
        volumes.on_change(self._volume_changed)
        if self._mounted is not None:
            self._mounted.on_mounted.append(self._is_mounted)

    def enqueue_all(self) -> None:
        """Work on everything that is there."""
        for claim in self._claims.items:
            self.work.add(claim, mended=True)

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is None:
            self._here.discard(key_of(old or {}))
        elif state_of(new) or _wants_more(new):
            self.work.add(key_of(new), mended=is_retry_triggered(old, new))

    def _is_mounted(self, claim: Key) -> None:
        self._here.add(claim)
        self.work.add(claim, mended=True)

    def _volume_changed(self, old: Object | None, new: Object | None) -> None:
        reference = new["spec"].get("claimRef") if new is not None and "local" in new["spec"] else None
        if reference and (key := Key(reference.get("namespace", ""), reference.get("name", ""))) in self._here:
            self.work.add(key, mended=True)

    async def _claim(self, key: Key) -> float | None:
        claim = self._claims.get(key.name, key.namespace)
        if claim is None or claim.get("status", {}).get("phase") != "Bound" or "deletionTimestamp" in claim["metadata"]:
            return None
        volume = self._volumes.get(claim["spec"].get("volumeName") or "")
        if volume is None or not ("csi" in volume["spec"] or key in self._here):
            return None
        try:
            return await (self._step if "csi" in volume["spec"] else self._local)(claim, volume)
        except Conflict:
            return None  # the version that was in the way is on its way here, and brings the key back at once

    async def _step(self, claim: Object, volume: Object) -> float | None:
        state = state_of(claim)
        if state in ("NodeResizePending", "NodeResizeInProgress"):
            return await self._on_node(claim, volume)
        driver = self._assignment.answers_for(volume)
        if driver is None or EXPANDS not in driver.controller or not _wants_more(claim):
            return None
        wanted = claim["spec"]["resources"]["requests"]["storage"]
        allocated = (claim["status"].get("allocatedResources") or {}).get("storage")
        if state == "ControllerResizeInfeasible" and allocated == wanted:
            return None  # until the claim asks for another size
        return await self._by_driver(claim, volume, driver, wanted)

    async def _local(self, claim: Object, volume: Object) -> None:
        """Let the file system of a local volume fill its device, where the volume has more than the claim knows of. Raises OSError."""
        capacity = volume["spec"]["capacity"]["storage"]
        if "local" not in volume["spec"] or parse(capacity) <= parse((claim["status"].get("capacity") or {}).get("storage") or capacity):
            return
        try:
            if not await asyncio.to_thread(local_volumes.grow, volume):
                return
        except OSError as error:
            self._events.event(claim, "Warning", "VolumeResizeFailed", f"growing the file system failed: {error}")
            raise
        await self._done(claim, capacity)
        self._events.event(claim, "Normal", "FileSystemResizeSuccessful", f"the volume has {capacity}")

    async def _by_driver(self, claim: Object, volume: Object, driver: Driver, wanted: str) -> float | None:
        claim = await self._write(claim, wanted, "ControllerResizeInProgress", condition("Resizing"))
        size, name = csi.CapacityRange(required_bytes=to_int(wanted)), name_of(volume)
        self._events.event(claim, "Normal", "Resizing", f"External resizer is resizing volume {name}")
        try:
            answer = await driver.client.call(
                "ControllerExpandVolume",
                volume_id=volume["spec"]["csi"]["volumeHandle"],
                capacity_range=size,
                volume_capability=capability_of(volume, driver),
                secrets=await secrets.read(self._client, csi_secrets.of_volume(volume, "controllerExpandSecretRef")),
            )
        except CsiError as error:
            self._events.event(claim, "Warning", "VolumeResizeFailed", f"resize volume {name} failed: {error}")
            if error.code in INFEASIBLE:
                await self._write(claim, wanted, "ControllerResizeInfeasible", condition("ControllerResizeError", str(error)))
                return None
            if error.code == IN_USE:
                return RETRY_SECONDS
            raise
        capacity = quantity(answer.capacity_bytes)
        grown = {"spec": {"capacity": {"storage": capacity}}}
        await self._client.patch(PERSISTENT_VOLUMES, name_of(volume), "", grown)
        if answer.node_expansion_required and EXPANDS in driver.on_node:
            text = "waiting for the node to grow the file system"
            await self._write(claim, wanted, "NodeResizePending", condition("FileSystemResizePending", text))
            self._events.event(claim, "Normal", "FileSystemResizeRequired", "Require file system resize of volume on node")
        else:
            await self._done(claim, capacity)
            self._events.event(claim, "Normal", "VolumeResizeSuccessful", "Resize volume succeeded")
        return None

    async def _on_node(self, claim: Object, volume: Object) -> float | None:
        if self._mounted is None:
            return None
        present = await asyncio.to_thread(self._mounted.mounted)
        published = next((p for p in present if p.pv == name_of(volume)), None)
        driver = self._plugins.drivers.get(volume["spec"]["csi"]["driver"])
        if published is None or driver is None:
            return None  # the node that has it, or gets it, does this
        wanted = (claim["status"].get("allocatedResources") or {}).get("storage") or claim["spec"]["resources"]["requests"]["storage"]
        if state_of(claim) != "NodeResizeInProgress":
            claim = await self._mark(claim, "NodeResizeInProgress")
        try:
            confided = await secrets.read(self._client, csi_secrets.of_volume(volume, "nodeExpandSecretRef"))
            await self._mounted.expand(published, driver, capability_of(volume, driver), to_int(wanted), confided)
        except CsiError as error:
            self._events.event(claim, "Warning", "VolumeResizeFailed", f"growing the file system failed: {error}")
            return await self._refused(claim, published.pv, wanted, error)
        self._failed.discard(published.pv)
        await self._done(claim, wanted)
        self._events.event(claim, "Normal", "FileSystemResizeSuccessful", f"the volume has {wanted}")
        return None

    async def _refused(self, claim: Object, volume: str, wanted: str, error: CsiError) -> float | None:
        """Say that the driver does not grow a file system. Raises the error where it is to be tried again.

        Where the claim asks for another size by now, the one that has failed before is given up: then the driver is asked for the new one.
        """
        if not error.over:
            raise error
        is_given_up = volume in self._failed and parse(wanted) != parse(claim["spec"]["resources"]["requests"]["storage"])
        is_infeasible = error.code in INFEASIBLE or is_given_up
        state = "NodeResizeInfeasible" if is_infeasible else "NodeResizeInProgress"
        await self._mark(claim, state, condition("NodeResizeError", f"failed to expand pvc with {error}"))
        if is_infeasible:
            self._failed.discard(volume)
            return None
        self._failed.add(volume)
        if error.code == IN_USE:
            return None  # only when it is mounted anew
        raise error

    async def _mark(self, claim: Object, state: str, reported: Object | None = None) -> Object:
        """Say how far the node has come, beside what the driver's part has said."""
        known = claim.get("status", {}).get("conditions") or ()
        status: Object = {"allocatedResourceStatuses": {"storage": state}}
        if reported is not None:
            status["conditions"] = [*(c for c in known if c["type"] != reported["type"]), since(claim, reported)]
        return await self._patch(claim, status)

    async def _done(self, claim: Object, capacity: str) -> None:
        status = {
            "capacity": {"storage": capacity},
            "allocatedResourceStatuses": {"storage": None},
            "conditions": _others(claim),
        }
        await self._patch(claim, status)

    async def _write(self, claim: Object, wanted: str, state: str, reported: Object) -> Object:
        status = {
            "allocatedResources": {"storage": wanted},
            "allocatedResourceStatuses": {"storage": state},
            "conditions": [*_others(claim), since(claim, reported)],
        }
        return await self._patch(claim, status)

    async def _patch(self, claim: Object, status: Object) -> Object:
        patch = only_for(claim, {"status": status})
        return await self._client.patch(PERSISTENT_VOLUME_CLAIMS, name_of(claim), namespace_of(claim), patch, subresource="status")


def state_of(claim: Object) -> str:
    """Return how far a resize has come, "" where none is under way."""
    return str((claim.get("status", {}).get("allocatedResourceStatuses") or {}).get("storage") or "")


def condition(kind: str, message: str = "") -> Object:
    """Return a condition of a claim that holds from now on."""
    now = timestamps.now()
    reported: Object = {"type": kind, "status": "True", "lastTransitionTime": now}
    return reported | ({"message": message} if message else {})


def since(claim: Object, reported: Object) -> Object:
    """Return the condition that a claim has where it says the same: only a transition has a new time."""
    fields = ("type", "status", "message")
    present = claim.get("status", {}).get("conditions") or ()
    return next((c for c in present if [c.get(f) for f in fields] == [reported.get(f) for f in fields]), reported)


def _others(claim: Object) -> Sequence[Object]:
    ours = ("Resizing", "FileSystemResizePending", "ControllerResizeError", "NodeResizeError")
    return [c for c in claim.get("status", {}).get("conditions") or () if c["type"] not in ours]


def _wants_more(claim: Object) -> bool:
    wanted = claim["spec"].get("resources", {}).get("requests", {}).get("storage")
    has = (claim.get("status", {}).get("capacity") or {}).get("storage")
    return bool(wanted and has and parse(str(wanted)) > parse(str(has)))
