"""The CSI Controller service of `ceph`: it also attaches images to nodes, and fences the nodes that it takes them from."""

import re
from functools import partial

from moorings_core.base.component_helpers.csi_names import attachment_name
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.resources import VOLUME_ATTACHMENTS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, NotFound
from moorings_csi import capabilities
from moorings_csi.disks import volume_request
from moorings_csi.disks.operations import Operations, storage_call
from moorings_csi.errors import InvalidRequest, NoSuchVolume
from moorings_csi.messages import require

from . import attachments
from .attachments import EXCLUSIVE, SHARED, AttachedElsewhere
from .connection import Ceph
from .controller import Controller, Rpc, volume_id
from .credentials import Credentials
from .images import Images, is_open
from .volumes import Id, parse_id

FEATURES = volume_request.features(shared=True)
NODE_PREFIX = "node:"
NODE_ID = re.compile(rf"{NODE_PREFIX}[\w.-]{{1,251}}", re.ASCII)


class RbdController(Controller):
    """driver: its name; client None: there is no API."""

    offered = (*Controller.offered, Rpc.PUBLISH_UNPUBLISH_VOLUME)

    def __init__(self, credentials: Credentials, operations: Operations, driver: str, client: Client | None) -> None:
        super().__init__(Images(), FEATURES, credentials, operations)
        self._driver = driver
        self._client = client

    async def ControllerPublishVolume(self, request: csi.ControllerPublishVolumeRequest) -> csi.ControllerPublishVolumeResponse:
        """Let a node map an image."""
        require(request, "volume_id", "node_id")
        capabilities.check([request.volume_capability] if request.volume_capability.ByteSize() else [])
        if reason := self._unsupported([request.volume_capability]):
            raise InvalidRequest(reason)
        image = volume_id(request.volume_id)
        if not NODE_ID.fullmatch(request.node_id):
            raise NoSuchVolume(f"no node has the id {request.node_id[:260]!r}")
        node = request.node_id.removeprefix(NODE_PREFIX)
        mode = EXCLUSIVE if request.volume_capability.access_mode.mode in capabilities.SINGLE_NODE else SHARED
        ceph = await self._credentials.for_call(request.secrets, image.place)
        try:
            await self._operations.run(_topic(image, node), mode, partial(self._attach, ceph, image, node, mode), str(image))
        except AttachedElsewhere as refusal:
            for rival in refusal.others:
                if not await self._is_abandoned(image, rival):
                    continue
                # A restored store knows nothing of a lost node's attachment. A living client may be another cluster's.
                if rival in refusal.idle or not await storage_call(partial(is_open, ceph, image)):
                    await self._detach(ceph, image, rival)
            raise
        return csi.ControllerPublishVolumeResponse()

    async def ControllerUnpublishVolume(self, request: csi.ControllerUnpublishVolumeRequest) -> csi.ControllerUnpublishVolumeResponse:
        """Take an image from a node, or from all. Succeeds only when Ceph has confirmed that they can't write."""
        require(request, "volume_id")
        if image := parse_id(request.volume_id):
            ceph = await self._credentials.for_call(request.secrets, image.place)
            await self._detach(ceph, image, request.node_id.removeprefix(NODE_PREFIX))
        return csi.ControllerUnpublishVolumeResponse()

    def _attach(self, ceph: Ceph, image: Id, node: str, mode: str) -> None:
        self._volumes.size(ceph, image)
        attachments.attach(ceph, image, node, mode)

    async def _detach(self, ceph: Ceph, image: Id, node: str) -> None:
        await self._operations.run(_topic(image, node), None, partial(attachments.detach, ceph, image, node), str(image))

    async def _is_abandoned(self, image: Id, node: str) -> bool:
        """Whether no VolumeAttachment stands behind a key, as when a frozen controller wrote it late. Nothing else would remove it."""
        if self._client is None:
            return False
        try:
            await self._client.get(VOLUME_ATTACHMENTS, attachment_name(self._driver, str(image), node))
        except ApiError as error:
            return isinstance(error, NotFound)
        return False


def _topic(image: Id, node: str) -> str:
    return f"attachment of {image} to {node}"
