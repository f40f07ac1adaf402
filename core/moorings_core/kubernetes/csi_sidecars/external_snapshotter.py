"""The external-snapshotter and snapshot-controller: VolumeSnapshots, for the volumes that this agent answers for.

For their lifecycle see `snapshot_controller`. Source: external-snapshotter's API v1; CSI CreateSnapshot.
"""

from typing import Any

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.lookup import find
from moorings_core.client.resources import (
    PERSISTENT_VOLUME_CLAIMS,
    VOLUME_GROUP_SNAPSHOTS,
    VOLUME_SNAPSHOT_CLASSES,
    VOLUME_SNAPSHOT_CONTENTS,
    VOLUME_SNAPSHOTS,
)
from moorings_core.kubernetes.kubelet.csi import secrets
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, ApiError
from moorings_core.ports.objects import Key, Object, annotations_of, name_of, namespace_of, status_of, uid_of

from . import group_snapshot_objects
from .driver_assignment import Assignment
from .finalizers import has, set_finalizers, with_, without
from .quantities import quantity
from .snapshot_controller import LOOK_AGAIN, READY_SECONDS, TOPOLOGY, SnapshotController, SnapshotKind, topology_annotation

SNAPSHOT_BOUND = "snapshot.storage.kubernetes.io/volumesnapshot-bound-protection"
SNAPSHOT_SOURCE = "snapshot.storage.kubernetes.io/volumesnapshot-as-source-protection"
CONTENT_BOUND = "snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection"
CLAIM_SOURCE = "snapshot.storage.kubernetes.io/pvc-as-source-protection"
DEFAULT_CLASS = "snapshot.storage.kubernetes.io/is-default-class"
CREATES = "CREATE_DELETE_SNAPSHOT"
LISTS = "LIST_SNAPSHOTS"


def content_name(snapshot: Object) -> str:
    """Return the name of the content that a snapshot of a claim gets."""
    return f"snapcontent-{uid_of(snapshot)}"


WORDS = SnapshotKind(
    name="snapshot",
    reason="Snapshot",
    asked=VOLUME_SNAPSHOTS,
    content=VOLUME_SNAPSHOT_CONTENTS,
    classes=VOLUME_SNAPSHOT_CLASSES,
    reference="volumeSnapshotRef",
    by_hand="volumeSnapshotContentName",
    bound="boundVolumeSnapshotContentName",
    class_name="volumeSnapshotClassName",
    content_finalizer=CONTENT_BOUND,
    finalizers=(SNAPSHOT_BOUND, SNAPSHOT_SOURCE, group_snapshot_objects.IN_GROUP),
    content_name=content_name,
    takes=lambda driver: CREATES in driver.controller,
)


class Snapshotter:
    """Takes, binds and deletes snapshots."""

    def __init__(self, client: Client, reach: Assignment, claims: Informer, volumes: Informer, events: EventRecorder) -> None:
        self._client, self._assignment, self._claims, self._volumes, self._events = client, reach, claims, volumes, events
        self._controller = SnapshotController(client, reach, events, WORDS, self)
        self.snapshots, self.contents = self._controller.asked, self._controller.contents

    async def run(self) -> None:
        """Work until cancelled."""
        await self._controller.run()

    def enqueue_all(self) -> None:
        """Work on everything that is there."""
        self._controller.enqueue_all()

    async def create(self, asked: Object) -> float | None:
        """Bring a snapshot of a claim one step on: class, content, status."""
        group = group_snapshot_objects.owner_of(asked)
        content = self._content_of_member(asked) if group else self.contents.get(content_name(asked))
        if content is not None:
            return await self.sync_status(asked, content)
        if group:
            return None  # it is taken with its group
        claim = self._claims.get(asked["spec"]["source"]["persistentVolumeClaimName"], namespace_of(asked))
        volume = self._volumes.get(claim["spec"].get("volumeName") or "") if claim is not None else None
        if claim is None or volume is None or claim.get("status", {}).get("phase") != "Bound":
            return LOOK_AGAIN
        driver = self._assignment.answers_for(volume)
        return await self._take_of(asked, claim, volume, driver) if driver is not None and WORDS.takes(driver) else None

    async def _take_of(self, snapshot: Object, claim: Object, volume: Object, driver: Driver) -> float | None:
        chosen = self._class_of(snapshot, driver)
        if chosen is None:
            name = snapshot["spec"].get("volumeSnapshotClassName")
            advice = f'create a VolumeSnapshotClass with that driver and the annotation {DEFAULT_CLASS}: "true"'
            reason = f"class {name!r} not found for {driver.name}" if name else f"no default class for {driver.name}; {advice}"
            return await self._failed(snapshot, f"volume snapshot class: {reason}")
        snapshot = await self.protected(await self._controller.with_class(snapshot, chosen))
        if not has(claim, CLAIM_SOURCE):
            await set_finalizers(self._client, PERSISTENT_VOLUME_CLAIMS, claim, with_(claim, CLAIM_SOURCE))
        try:
            await self._client.create(VOLUME_SNAPSHOT_CONTENTS, _content_of(snapshot, volume, chosen, driver))
        except AlreadyExists:
            return None
        except ValueError as error:
            return await self._failed(snapshot, str(error))
        return None

    async def sync_status(self, asked: Object, content: Object) -> float | None:
        """Let a snapshot say what its content has come to."""
        if self._controller.answers_for(content) is None:
            return None
        found = status_of(content)
        wanted: Object = {"boundVolumeSnapshotContentName": name_of(content), "readyToUse": bool(found.get("readyToUse"))}
        if found.get("creationTime"):
            wanted["creationTime"] = group_snapshot_objects.written_time(found["creationTime"])
        if found.get("restoreSize") is not None:
            wanted["restoreSize"] = quantity(found["restoreSize"])
        wanted["error"] = found.get("error")
        if group_snapshot_objects.owner_of(asked):
            wanted["volumeGroupSnapshotName"] = group_snapshot_objects.owner_of(asked)
            asked = await self.protected(asked)
        await self._controller.update_status(asked, wanted)
        if found.get("readyToUse"):
            await self.after_content_deletion(asked)
        return None

    async def protected(self, asked: Object) -> Object:
        """Return a snapshot that does not go before what was made of it, and for it, is settled."""
        return await self._controller.protected(asked, SNAPSHOT_BOUND, SNAPSHOT_SOURCE)

    def _content_of_member(self, snapshot: Object) -> Object | None:
        """Return the content that a member's group has bound to it."""
        uid = uid_of(snapshot)
        return next((c for c in self.contents.items.values() if c["spec"]["volumeSnapshotRef"].get("uid") == uid), None)

    async def after_content_deletion(self, asked: Object) -> None:
        """Let the claim go that a snapshot was taken of, once none is being taken any more."""
        metadata, name = asked["metadata"], asked["spec"]["source"].get("persistentVolumeClaimName")
        claim = self._claims.get(name or "", metadata["namespace"])
        if claim is None or not has(claim, CLAIM_SOURCE):
            return
        waiting = [
            s
            for s in self.snapshots.items.values()
            if namespace_of(s) == metadata["namespace"]
            and s["spec"]["source"].get("persistentVolumeClaimName") == name
            and uid_of(s) != metadata["uid"]
            and not status_of(s).get("readyToUse")
            and "deletionTimestamp" not in s["metadata"]
        ]
        if not waiting:
            await set_finalizers(self._client, PERSISTENT_VOLUME_CLAIMS, claim, without(claim, CLAIM_SOURCE))

    async def _has_group(self, snapshot: Object) -> bool:
        """Whether a snapshot is a member of a group that is to stay. Raises ApiError."""
        name = group_snapshot_objects.owner_of(snapshot)
        if not name:
            return False
        group = await find(self._client, VOLUME_GROUP_SNAPSHOTS, name, namespace_of(snapshot))
        if group is None:
            return False
        return group_snapshot_objects.is_of(snapshot, group) and "deletionTimestamp" not in group["metadata"]

    def is_mine(self, asked: Object) -> bool:
        """Whether this agent may let a snapshot go that has no content: the one that would have taken it, or, without its claim, any."""
        name = asked["spec"]["source"].get("persistentVolumeClaimName")
        claim = self._claims.get(name or "", namespace_of(asked))
        volume = self._volumes.get(claim["spec"].get("volumeName") or "") if claim is not None else None
        return volume is None or self._assignment.answers_for(volume) is not None

    def is_source(self, snapshot: Object) -> bool:
        """Whether a claim is being made from a snapshot."""
        for claim in self._claims.items.values():
            source = claim["spec"].get("dataSource") or {}
            if (source.get("kind"), source.get("name")) != ("VolumeSnapshot", name_of(snapshot)):
                continue
            if namespace_of(claim) == namespace_of(snapshot) and not claim["spec"].get("volumeName"):
                return True
        return False

    async def has(self, driver: Driver, content: Object) -> bool:
        """Whether a driver has the snapshot that a content made by hand names."""
        return await self._listed(driver, content) is not None

    async def is_held(self, asked: Object) -> bool:
        """Whether a snapshot is one of a group, with which it goes, or a claim is being made from it."""
        if not await self._has_group(asked):
            return self.is_source(asked)
        text = "it belongs to a group snapshot, and is deleted with it"
        self._events.event(asked, "Warning", "SnapshotDeletePending", f"the individual volume snapshot is not deleted: {text}")
        return True

    async def before_content_deletion(self, asked: Object) -> None:
        """Nothing comes before the end of a content."""

    async def sync_content(self, content: Object, driver: Driver) -> float | None:
        """Have a snapshot taken, or ask for it: one that others have made, or that its group has."""
        if group_snapshot_objects.is_member(content) or content["spec"]["source"].get("snapshotHandle"):
            return await self._look_up(content, driver)
        chosen = self._controller.class_of(content) or {}
        try:
            made = await self._made(content, driver, parameters=group_snapshot_objects.own_parameters(chosen))
        except CsiError as error:
            await self._controller.report_error(content, "SnapshotCreationFailed", str(error))
            raise
        await self._controller.update_content_status(content, _status_of(made))
        return None if made.ready_to_use else READY_SECONDS

    async def _made(self, content: Object, driver: Driver, **more: Any) -> Any:
        """Take a snapshot, or return the one that the same call took before."""
        name, handle = f"snapshot-{content['spec']['volumeSnapshotRef']['uid']}", content["spec"]["source"]["volumeHandle"]
        confided = await self._secrets(content)
        answer = await driver.client.call("CreateSnapshot", name=name, source_volume_id=handle, secrets=confided, **more)
        return answer.snapshot

    async def _look_up(self, content: Object, driver: Driver) -> float | None:
        """Ask for a snapshot that is not taken here until it is ready: one that somebody has made, or that its group has."""
        handle = _handle(content)
        if not handle:
            return None
        try:
            found = await self._listed(driver, content)
        except (CsiError, ApiError, ValueError) as error:
            if not driver.topology or TOPOLOGY in annotations_of(content):  # it is of no other node
                await self._controller.report_error(
                    content, "SnapshotContentCheckandUpdateFailed", f"Failed to check and update snapshot content: {error}"
                )
            raise
        if found is None:
            return None
        if not group_snapshot_objects.is_member(content):
            content = await self._controller.secured(content)
        if LISTS not in driver.controller:
            await self._controller.update_content_status(content, {"readyToUse": True, "snapshotHandle": handle})
            return None
        await self._controller.update_content_status(content, _status_of(found))
        return None if found.ready_to_use else READY_SECONDS

    async def _listed(self, driver: Driver, content: Object) -> Any:
        """Return what a driver says of the snapshot that a content names; one that lists none is believed to have it.

        None: it has it not. Raises CsiError, ApiError, and ValueError where the class does not say which secret it needs.
        """
        if LISTS not in driver.controller:
            return csi.Snapshot()
        confided = await secrets.read(self._client, self._listing_secret(content))
        answer = await driver.client.call("ListSnapshots", snapshot_id=_handle(content), secrets=confided)
        return answer.entries[0].snapshot if answer.entries else None

    def _listing_secret(self, content: Object) -> Key | None:
        """Return the secret for asking about a snapshot: as its class says now, for a member of a group that of its deletion."""
        if group_snapshot_objects.is_member(content):
            return csi_secrets.for_deletion(VOLUME_SNAPSHOT_CONTENTS.kind, content)
        name = content["spec"].get("volumeSnapshotClassName")
        chosen = self._controller.class_of(content) if name else {}
        if chosen is None:
            raise ValueError(f"volume snapshot class {name!r} not found")
        return csi_secrets.for_listing(content, chosen.get("parameters") or {})

    async def destroy(self, content: Object, driver: Driver) -> None:
        """Delete a snapshot; a member of a group is deleted with that."""
        if group_snapshot_objects.is_member(content):
            return
        handle = _handle(content) or await self._remade(content, driver)
        if handle:
            await driver.client.call("DeleteSnapshot", snapshot_id=handle, secrets=await self._secrets(content))

    async def _remade(self, content: Object, driver: Driver) -> str:
        """Return the handle of a snapshot that may or may not have been taken: the same call again tells it."""
        try:
            return str((await self._made(content, driver)).snapshot_id)
        except CsiError as error:
            if error.final or error.code == "NOT_FOUND":
                return ""
            raise

    async def _secrets(self, content: Object) -> dict[str, str]:
        return await secrets.read(self._client, csi_secrets.for_deletion(VOLUME_SNAPSHOT_CONTENTS.kind, content))

    def _class_of(self, snapshot: Object, driver: Driver) -> Object | None:
        if snapshot["spec"].get("volumeSnapshotClassName"):
            return self._controller.class_named(snapshot, driver)
        for candidate in self._controller.classes.items.values():
            marked = annotations_of(candidate).get(DEFAULT_CLASS) == "true"
            if marked and candidate["driver"] == driver.name:
                return candidate
        return None

    async def _failed(self, snapshot: Object, message: str) -> float:
        return await self._controller.failed(snapshot, "SnapshotContentCreationFailed", message)


def _content_of(snapshot: Object, volume: Object, chosen: Object, driver: Driver) -> Object:
    metadata = snapshot["metadata"]
    reference = {
        "apiVersion": "snapshot.storage.k8s.io/v1",
        "kind": "VolumeSnapshot",
        "name": metadata["name"],
        "namespace": metadata["namespace"],
        "uid": metadata["uid"],
    }
    words = {"volumesnapshotcontent.name": content_name(snapshot), "volumesnapshot.name": metadata["name"]}
    words["volumesnapshot.namespace"] = metadata["namespace"]
    secret = csi_secrets.reference(csi_secrets.SNAPSHOTTER, chosen.get("parameters") or {}, words)
    annotations = topology_annotation(driver) | csi_secrets.deletion_annotations(VOLUME_SNAPSHOT_CONTENTS.kind, secret)
    return {
        "apiVersion": "snapshot.storage.k8s.io/v1",
        "kind": "VolumeSnapshotContent",
        "metadata": {"name": content_name(snapshot), "finalizers": [CONTENT_BOUND], "annotations": annotations},
        "spec": {
            "deletionPolicy": chosen["deletionPolicy"],
            "driver": driver.name,
            "source": {"volumeHandle": volume["spec"]["csi"]["volumeHandle"]},
            "sourceVolumeMode": volume["spec"].get("volumeMode", "Filesystem"),
            "volumeSnapshotClassName": name_of(chosen),
            "volumeSnapshotRef": reference,
        },
    }


def _status_of(made: Any) -> Object:
    status: Object = {
        "snapshotHandle": made.snapshot_id,
        "readyToUse": made.ready_to_use,
        "creationTime": made.creation_time.ToNanoseconds(),
    }
    return status | ({"restoreSize": made.size_bytes} if made.size_bytes else {})


def _handle(content: Object) -> str:
    """Return what a driver calls a snapshot that is not taken here, "" where that is not known yet."""
    return str(content["spec"]["source"].get("snapshotHandle") or status_of(content).get("snapshotHandle") or "")
