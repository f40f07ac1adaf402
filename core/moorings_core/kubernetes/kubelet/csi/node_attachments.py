"""Attached volumes of the node: Node.status.volumesInUse, and the wait for a VolumeAttachment before a volume is mounted.

A volume in Node.status.volumesInUse is not taken from the node while the node lives: it is entered before the first mount and
removed after the last unmount. Source: upstream's attach/detach controller and kubelet.
"""

import asyncio
from collections.abc import Callable, Sequence

from moorings_core.base.component_helpers.csi_names import attachment_name, unique_name
from moorings_core.base.polling import Attempts
from moorings_core.client.lookup import find
from moorings_core.client.resources import NODES, VOLUME_ATTACHMENTS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, is_deleting, status_of

from .errors import AttachLimitExceeded, VolumeNotReady
from .pending_unstage import Left
from .published_volume import PublishedVolume

WAIT_SECONDS = 20.0
POLL_SECONDS = 0.1
RESOURCE_EXHAUSTED = 8
"""gRPC's code: ControllerPublishVolume says by it that the node is full. Source: CSI specification"""


class NodeAttachments:
    """What is attached to this node."""

    def __init__(self, client: Client, node: str) -> None:
        self._client, self._node = client, node
        self._told: list[str] | None = None
        self._telling = asyncio.Lock()

    async def use(self, read: Callable[[], tuple[Sequence[PublishedVolume | Left], bool]]) -> None:
        """Say which volumes this node uses, as `read` returns them when it is this call's turn, and whether they are all. Raises ApiError.

        Where they are not, what was said before stays: a volume that is not named may be taken from the node.
        """
        async with self._telling:
            published, whole = await asyncio.to_thread(read)
            known = {unique_name(p.driver, p.handle) for p in published if p.attached}
            if not whole:
                node = await self._client.get(NODES, self._node)
                known |= set(status_of(node).get("volumesInUse") or ())
            names = sorted(known)
            if names != self._told:
                patch = {"status": {"volumesInUse": names or None}}
                await self._client.patch(NODES, self._node, "", patch, type="merge", subresource="status")
                self._told = names

    async def wait(self, driver: str, handle: str) -> dict[str, str]:
        """Return what the driver said when it attached the volume.

        Raises VolumeNotReady with what is in the way, AttachLimitExceeded where that is the number of volumes.
        """
        name = attachment_name(driver, handle, self._node)
        async for _ in Attempts(WAIT_SECONDS, POLL_SECONDS):
            status = await self._status(name)
            if status.get("attached"):
                return dict(status.get("attachmentMetadata") or {})
        error = status.get("attachError") or {}
        reason = error.get("message", "no attachment yet")
        kind = AttachLimitExceeded if error.get("errorCode") == RESOURCE_EXHAUSTED else VolumeNotReady
        raise kind(f"volume {handle} is not attached to {self._node}: {reason}")

    async def _status(self, name: str) -> Object:
        """An attachment that is being deleted says `attached` until the disk is gone. Source: upstream's verifyAttachmentStatus."""
        attachment = await find(self._client, VOLUME_ATTACHMENTS, name)
        if attachment is None:
            return {}
        if is_deleting(attachment):
            return {"attachError": {"message": "its VolumeAttachment is being deleted"}}
        return status_of(attachment)
