"""The external-attacher: ControllerPublishVolume and ControllerUnpublishVolume for VolumeAttachments.

The attachment's finalizer and the driver's id of the node are on it before ControllerPublishVolume and until ControllerUnpublishVolume
has succeeded: a volume counts as detached only when the driver says so, also after the node's objects are gone. Any error, NOT_FOUND as
well, leaves it attached and is retried. For a driver without ControllerPublishVolume the volume counts as attached.
Source: external-attacher, csi_handler.go; CSI ControllerPublishVolume and ControllerUnpublishVolume.
"""

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.csi_volumes import volume_of
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.lookup import find
from moorings_core.client.resources import CSI_NODES, VOLUME_ATTACHMENTS
from moorings_core.kubernetes.kubelet.csi import secrets
from moorings_core.kubernetes.kubelet.csi.capability import volume_capability
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.ports.objects import Object, annotations_of, name_of

from .attached_volume_finalizers import AttachedVolumeFinalizers, finalizer_of
from .driver_assignment import Assignment
from .finalizers import has, set_finalizers, with_, without
from .retry_triggers import is_retry_triggered

VOLUME_WAIT = 1.0
PUBLISHES = "PUBLISH_UNPUBLISH_VOLUME"
NODE_ID = "csi.alpha.kubernetes.io/node-id"
"""The annotation of an attachment that has the driver's id of the node, the same as external-attacher's"""


class NodeUnknown(MooringsError):
    """Nothing says which id the driver gave to a node; the text goes into the attachment's status."""


class Attacher:
    """Works on the attachments of the drivers that this agent answers for."""

    def __init__(self, client: Client, reach: Assignment, volumes: Informer) -> None:
        self._client, self._assignment, self._volumes = client, reach, volumes
        self.attachments = Informer(client, VOLUME_ATTACHMENTS)
        self.held = AttachedVolumeFinalizers(client, reach, volumes, self.attachments)
        self.work: KeyedWorker[str] = KeyedWorker("attach", self._attachment, patient=True)

    def listen(self) -> None:
        """Work on what changes."""
        self.held.listen()
        self.attachments.on_change(self._changed)

    def enqueue_all(self) -> None:
        """Work on everything that is there."""
        for attachment in self.attachments.items:
            self.work.add(attachment.name, mended=True)

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None:
            self.work.add(name_of(new), mended=is_retry_triggered(old, new))

    async def _attachment(self, name: str) -> float | None:
        attachment = self.attachments.get(name)
        if attachment is None:
            return None
        volume = self._volumes.get(volume_of(attachment))
        driver = self._assignment.driver(attachment["spec"]["attacher"])
        if driver is None:
            return None
        if volume is None and not has(attachment, finalizer_of(driver.name)):
            return VOLUME_WAIT if volume_of(attachment) else None
        if not (self._assignment.leads(driver) if volume is None else self._assignment.answers_for(volume) is driver):
            return None
        if "deletionTimestamp" in attachment["metadata"]:
            await self._detach(attachment, volume, driver)
        elif volume is not None and not attachment.get("status", {}).get("attached"):
            await self._attach(attachment, volume, driver)
        elif PUBLISHES in driver.controller and NODE_ID not in annotations_of(attachment):
            await self._complete(attachment, driver)
        return None

    async def _attach(self, attachment: Object, volume: Object, driver: Driver) -> None:
        finalizer = finalizer_of(driver.name)
        context: dict[str, str] = {}
        if PUBLISHES in driver.controller:
            await self.held.hold(volume, finalizer)
            try:
                context = await self._publish(attachment, volume, driver)
            except (CsiError, NodeUnknown) as error:
                await self._report(attachment, "attachError", str(error), error.number if isinstance(error, CsiError) else None)
                raise
        elif not has(attachment, finalizer):
            await set_finalizers(self._client, VOLUME_ATTACHMENTS, attachment, with_(attachment, finalizer))
        status = {"attached": True, "attachError": None, "attachmentMetadata": context or None}
        await self._client.patch(VOLUME_ATTACHMENTS, name_of(attachment), "", {"status": status}, subresource="status")

    async def _publish(self, attachment: Object, volume: Object, driver: Driver) -> dict[str, str]:
        """Have the driver publish a volume to the node and return what it says to that. Raises CsiError, NodeUnknown, ApiError."""
        node = await self._registered_id(attachment, driver)
        if node is None:
            raise NodeUnknown(f"CSINode {attachment['spec']['nodeName']} does not contain driver {driver.name}")
        known = annotations_of(attachment).get(NODE_ID)
        if known not in (None, node):  # an earlier call, whose outcome is not known, was for another machine of the same name
            await self._unpublish(volume, driver, known)
        await self._secure(attachment, driver, node)
        spec, source = volume["spec"], volume["spec"]["csi"]
        capability = volume_capability(
            spec["accessModes"],
            block=spec.get("volumeMode") == "Block",
            fs_type=source.get("fsType", ""),
            mount_options=spec.get("mountOptions") or (),
            many_writers="SINGLE_NODE_MULTI_WRITER" in driver.controller,
        )
        answer = await driver.client.call(
            "ControllerPublishVolume",
            volume_id=source["volumeHandle"],
            node_id=node,
            volume_capability=capability,
            readonly=bool(source.get("readOnly")) and "PUBLISH_READONLY" in driver.controller,
            volume_context=source.get("volumeAttributes") or {},
            secrets=await self._secrets(volume),
        )
        return dict(answer.publish_context)

    async def _detach(self, attachment: Object, volume: Object | None, driver: Driver) -> None:
        finalizer = finalizer_of(driver.name)
        if not has(attachment, finalizer):
            return
        if PUBLISHES in driver.controller:
            try:
                if volume is None:
                    raise NodeUnknown(f"PersistentVolume {volume_of(attachment)} with the volume's handle not found")
                await self._unpublish(volume, driver, await self._published_id(attachment, volume, driver))
            except (CsiError, NodeUnknown, ApiError) as error:
                await self._report(attachment, "detachError", str(error))
                raise
            await self.held.release(volume, finalizer, name_of(attachment))
        await set_finalizers(self._client, VOLUME_ATTACHMENTS, attachment, without(attachment, finalizer))

    async def _unpublish(self, volume: Object, driver: Driver, node: str) -> None:
        """Have the driver take a volume from a node, "": from all. Raises CsiError, ApiError."""
        handle = volume["spec"]["csi"]["volumeHandle"]
        await driver.client.call("ControllerUnpublishVolume", volume_id=handle, node_id=node, secrets=await self._secrets(volume))

    async def _secrets(self, volume: Object) -> dict[str, str]:
        return await secrets.read(self._client, csi_secrets.of_volume(volume, "controllerPublishSecretRef"))

    async def _published_id(self, attachment: Object, volume: Object, driver: Driver) -> str:
        """Return the id by which a volume was published to the node, "" where it can only be taken from all nodes at once.

        Attachments that earlier releases made lack the annotation; where CSINode is gone as well, a volume that only one node at a time
        can have is taken from whichever has it (CSI: an empty node_id). Raises NodeUnknown, ApiError.
        """
        known = annotations_of(attachment).get(NODE_ID) or await self._registered_id(attachment, driver)
        if known is not None:
            return known
        if any(mode.endswith("Many") for mode in volume["spec"]["accessModes"]):
            text = (
                f"the id that {driver.name} gave to node {attachment['spec']['nodeName']} is not known: write it into the annotation "
                f"{NODE_ID}"
            )
            raise NodeUnknown(text)
        return ""

    async def _registered_id(self, attachment: Object, driver: Driver) -> str | None:
        """Return the driver's id of the node, None where the node or the driver on it is gone. Raises ApiError."""
        known = await find(self._client, CSI_NODES, attachment["spec"]["nodeName"])
        if known is None:
            return None
        return next((str(d["nodeID"]) for d in known["spec"].get("drivers") or () if d["name"] == driver.name), None)

    async def _complete(self, attachment: Object, driver: Driver) -> None:
        """Add the node's id to an attachment that an earlier release made."""
        node = await self._registered_id(attachment, driver)
        if node is not None:
            await self._secure(attachment, driver, node)

    async def _secure(self, attachment: Object, driver: Driver, node: str) -> None:
        """Write what a volume can be detached by into its attachment. Raises Conflict where that has changed since it was read."""
        finalizer, metadata = finalizer_of(driver.name), attachment["metadata"]
        if has(attachment, finalizer) and annotations_of(attachment).get(NODE_ID) == node:
            return
        finalizers = metadata.get("finalizers") if has(attachment, finalizer) else with_(attachment, finalizer)
        secured = {"finalizers": finalizers, "annotations": {NODE_ID: node}, "resourceVersion": metadata["resourceVersion"]}
        await self._client.patch(VOLUME_ATTACHMENTS, metadata["name"], "", {"metadata": secured})

    async def _report(self, attachment: Object, field: str, message: str, code: int | None = None) -> None:
        now = timestamps.now()
        status = {"attached": field == "detachError", field: {"message": message, "time": now, "errorCode": code}}
        await self._client.patch(VOLUME_ATTACHMENTS, name_of(attachment), "", {"status": status}, subresource="status")
