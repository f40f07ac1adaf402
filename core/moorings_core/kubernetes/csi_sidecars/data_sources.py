"""Data sources of claims: a snapshot or another claim, and the node where it is.

A volume of a driver that is on every node by itself can only be made where its source is. The agent there says so on the claim, in
an annotation that the scheduler follows (upstream leaves the pod to luck).
"""

import json
from datetime import UTC, datetime

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.resources import (
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
    VOLUME_SNAPSHOT_CONTENTS,
    VOLUME_SNAPSHOTS,
)
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError, NotFound
from moorings_core.ports.objects import Object, annotations_of, name_of, namespace_of, status_of, uid_of

from .driver_assignment import is_reachable

SELECTED_NODE = "volume.kubernetes.io/selected-node"
TOPOLOGY = "storage.moorings.dev/source-topology"
"""JSON of the labels that a node must have to make the claim's volume from its source."""
WAIT_FIRST = 1.0
WAIT_MOST = 30.0


class SourceNotReady(MooringsError):
    """The snapshot or claim is not there yet, or not ready; the text goes into the claim's event."""


class ForeignSnapshot(SourceNotReady):
    """The snapshot belongs to another driver than the claim's class, so waiting does not help."""


class DataSources:
    """Look-ups of what claims are made from."""

    def __init__(self, client: Client) -> None:
        self._client = client

    async def content(self, claim: Object, driver: Driver) -> csi.VolumeContentSource | None:
        """Return the source in the driver's words, None for an empty volume. Raises SourceNotReady, ApiError."""
        reference = _reference(claim)
        if reference is None:
            return None
        if reference["kind"] == "PersistentVolumeClaim":
            volume = await self._volume(claim, reference["name"])
            if (volume["spec"].get("csi") or {}).get("driver") != driver.name:
                advice = f"a clone needs the class of its volume, {volume['spec'].get('storageClassName', '')!r}"
                raise SourceNotReady(f"claim {reference['name']!r} uses a different driver than {driver.name}: {advice}")
            source = csi.VolumeContentSource.VolumeSource(volume_id=volume["spec"]["csi"]["volumeHandle"])
            return csi.VolumeContentSource(volume=source)
        if reference["kind"] == "VolumeSnapshot":
            content = await self._snapshot(claim, reference["name"], driver)
            handle = content["status"]["snapshotHandle"]
            return csi.VolumeContentSource(snapshot=csi.VolumeContentSource.SnapshotSource(snapshot_id=handle))
        raise SourceNotReady(f"data source of kind {reference['kind']!r} is handled by another populator")

    async def is_here(self, claim: Object, driver: Driver) -> bool:
        """Whether this driver reaches the claim's source; a claim without one can be made anywhere.

        Raises SourceNotReady, CsiError, ApiError.
        """
        reference = _reference(claim)
        if reference is None:
            return True
        if reference["kind"] == "PersistentVolumeClaim":
            return is_reachable(await self._volume(claim, reference["name"]), driver.topology)
        if reference["kind"] == "VolumeSnapshot":
            return await self._has_snapshot(await self._snapshot(claim, reference["name"], driver), driver)
        return False

    async def say_where(self, claim: Object, driver: Driver) -> None:
        """Tell the scheduler that the source of a claim that waits for its first consumer is here, whatever was chosen without knowing."""
        metadata = claim["metadata"]
        patch = {"metadata": {"annotations": {TOPOLOGY: json.dumps(dict(driver.topology))}, "uid": metadata["uid"]}}
        await self._client.patch(PERSISTENT_VOLUME_CLAIMS, metadata["name"], metadata["namespace"], patch)

    async def _volume(self, claim: Object, name: str) -> Object:
        try:
            source = await self._client.get(PERSISTENT_VOLUME_CLAIMS, name, namespace_of(claim))
            if source.get("status", {}).get("phase") != "Bound":
                raise SourceNotReady(f"claim {name!r} is not bound")
            return await self._client.get(PERSISTENT_VOLUMES, source["spec"]["volumeName"])
        except NotFound as error:
            raise SourceNotReady(str(error)) from error

    async def _snapshot(self, claim: Object, name: str, driver: Driver) -> Object:
        try:
            snapshot = await self._client.get(VOLUME_SNAPSHOTS, name, namespace_of(claim))
            status = status_of(snapshot)
            if not status.get("readyToUse") or not status.get("boundVolumeSnapshotContentName"):
                raise SourceNotReady(f"volume snapshot {name!r} is not ready")
            content = await self._client.get(VOLUME_SNAPSHOT_CONTENTS, status["boundVolumeSnapshotContentName"])
        except NotFound as error:
            raise SourceNotReady(str(error)) from error
        if content["spec"]["volumeSnapshotRef"].get("uid") != uid_of(snapshot):
            raise SourceNotReady(f"the content of volume snapshot {name!r} belongs to another")
        if (owner := content["spec"]["driver"]) != driver.name:
            raise ForeignSnapshot(f"volume snapshot {name!r} belongs to {owner}, not to {driver.name}: {await self._class_advice(owner)}")
        return content

    async def _class_advice(self, driver: str) -> str:
        classes = (await self._client.list(STORAGE_CLASSES)).items
        if names := [name_of(storage_class) for storage_class in classes if storage_class["provisioner"] == driver]:
            return f"create the claim again with storageClassName {' or '.join(names[:5])}"
        return "add a StorageClass with that provisioner, and create the claim again with it"

    async def _has_snapshot(self, content: Object, driver: Driver) -> bool:
        if "LIST_SNAPSHOTS" not in driver.controller:
            return True
        found = await driver.client.call("ListSnapshots", snapshot_id=content["status"]["snapshotHandle"])
        return bool(found.entries)


def chosen_node(claim: Object) -> str:
    """Return the node that the scheduler has chosen for a claim, "" where it has not."""
    return str(annotations_of(claim).get(SELECTED_NODE) or "")


def wait_for(claim: Object) -> float:
    """Return the seconds until it is worth asking again for a source that is not ready: the longer, the longer the claim has waited."""
    age = (datetime.now(UTC) - datetime.fromisoformat(claim["metadata"]["creationTimestamp"])).total_seconds()
    return min(max(age / 2, WAIT_FIRST), WAIT_MOST)


def is_sought(claim: Object) -> bool:
    """Whether a claim has a source whose topology is not published yet."""
    annotations, spec = annotations_of(claim), claim["spec"]
    return _reference(claim) is not None and not spec.get("volumeName") and TOPOLOGY not in annotations


def _reference(claim: Object) -> Object | None:
    spec = claim["spec"]
    found: Object | None = spec.get("dataSource") or spec.get("dataSourceRef")
    return found
