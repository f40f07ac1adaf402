"""The CSI GroupController service of `ceph`: nodes freeze the file systems while each image gets an RBD snapshot.

Ceph's own group snapshots hold writers by the exclusive lock, which these images lack (Group::snap_create in librbd/api/Group.cc).
The group's record is written once the RBD snapshots are known to be of one instant. Without it they are discarded and taken again.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from uuid import uuid4

from moorings_core.base.log import get_logger
from moorings_core.base.polling import Attempts
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.threads import in_thread
from moorings_core.client.resources import CSI_NODES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_csi.errors import InvalidRequest, NameTaken, NoSuchSnapshot, StorageError
from moorings_csi.messages import require
from moorings_csi.volume_locks import VolumeLocks

from . import images
from .controller import volume_id
from .credentials import Credentials
from .freeze_protocol import FLUSH, FREEZE, MAX_SECONDS, THAW, Order, Reply, Step
from .groups import Group
from .volumes import Id, Record, new_id, parse_id

log = get_logger(__name__)
Rpc = csi.GroupControllerServiceCapability.RPC
MAX_VOLUMES = 32
"""Each takes a process of `rbd` while the writers wait"""
FREEZE_SECONDS = (0.8, 0.8, MAX_SECONDS)
"""The limit of each attempt. A slow Ceph gets a longer pause rather than no snapshot"""
FLUSH_SECONDS = 30.0
POLL_SECONDS = 0.01


class Freeze:
    """The controller's side of `freeze_protocol`.

    One attempt to hold the writers of images, which are given by node, for at most `seconds`.
    """

    def __init__(self, client: Client, driver: str, images: Mapping[str, Sequence[str]], seconds: float) -> None:
        self._client = client
        self._driver = driver
        self._images = images
        self._seconds = seconds
        self._attempt = str(uuid4())

    async def around(self, work: Callable[[], Awaitable[None]]) -> str:
        """Do work while the images are frozen. Return an error if they were not frozen throughout.

        Raises InvalidRequest if they can't be frozen at all: only such a final error lets the VolumeGroupSnapshot be deleted.
        """
        if error := await self._order_all(FLUSH, FLUSH_SECONDS):
            raise InvalidRequest(f"these volumes can't be frozen for a group snapshot: {error}")
        try:
            error = await self._order_all(FREEZE, MAX_SECONDS)
            if not error:
                await work()
        finally:
            thaw_error = await self._order_all(THAW, MAX_SECONDS)
        return error or thaw_error

    async def _order_all(self, step: Step, patience: float) -> str:
        errors = await asyncio.gather(*(self._order(node, step, patience) for node in self._images))
        return "; ".join(f"node {node}: {error}" for node, error in zip(self._images, errors, strict=True) if error)

    async def _order(self, node: str, step: Step, patience: float) -> str:
        order = Order(self._attempt, step, self._images[node], self._seconds)
        try:
            await self._client.patch(CSI_NODES, node, "", order.as_patch(self._driver))
            async for _ in Attempts(patience, POLL_SECONDS):
                reply = Reply.read(await self._client.get(CSI_NODES, node), self._driver)
                if reply is not None and reply.answers(order):
                    return reply.error
        except ApiError as error:
            return str(error)
        return f"its agent has not answered for {patience:g} s"


class GroupController:
    """Takes snapshots of several images at one instant, on whichever nodes they are mounted."""

    def __init__(self, credentials: Credentials, driver: str, client: Client) -> None:
        self._credentials = credentials
        self._driver = driver
        self._client = client
        self._locks = VolumeLocks()
        self._freezing = asyncio.Lock()

    async def GroupControllerGetCapabilities(
        self, _: csi.GroupControllerGetCapabilitiesRequest
    ) -> csi.GroupControllerGetCapabilitiesResponse:
        """Return the one thing that this service offers."""
        capability = csi.GroupControllerServiceCapability(rpc=Rpc(type=Rpc.CREATE_DELETE_GET_VOLUME_GROUP_SNAPSHOT))
        return csi.GroupControllerGetCapabilitiesResponse(capabilities=[capability])

    async def CreateVolumeGroupSnapshot(self, request: csi.CreateVolumeGroupSnapshotRequest) -> csi.CreateVolumeGroupSnapshotResponse:
        """Keep what the volumes hold at one instant."""
        require(request, "name", "source_volume_ids")
        volumes = sorted(set(map(volume_id, request.source_volume_ids)))
        if len(volumes) > MAX_VOLUMES:
            raise InvalidRequest(f"a group snapshot of Ceph has at most {MAX_VOLUMES} volumes, not {len(volumes)}")
        pool = volumes[0].place
        group = Group(await self._credentials.for_call(request.secrets, pool), new_id(pool, "group", request.name), volumes)
        return csi.CreateVolumeGroupSnapshotResponse(group_snapshot=await self._locks.complete(partial(self._create, group), str(group.id)))

    async def GetVolumeGroupSnapshot(self, request: csi.GetVolumeGroupSnapshotRequest) -> csi.GetVolumeGroupSnapshotResponse:
        """Return a group."""
        group, record = await self._find(request)
        return csi.GetVolumeGroupSnapshotResponse(group_snapshot=await group.message(record.created))

    async def DeleteVolumeGroupSnapshot(self, request: csi.DeleteVolumeGroupSnapshotRequest) -> csi.DeleteVolumeGroupSnapshotResponse:
        """Delete a group with its members; succeeds for one that is gone."""
        try:
            group, _ = await self._find(request)
        except NoSuchSnapshot:
            return csi.DeleteVolumeGroupSnapshotResponse()
        await self._locks.complete(group.delete_members, str(group.id))
        await in_thread(partial(images.remove_record, group.ceph, group.id))
        return csi.DeleteVolumeGroupSnapshotResponse()

    async def _find(self, request: csi.GetVolumeGroupSnapshotRequest | csi.DeleteVolumeGroupSnapshotRequest) -> tuple[Group, Record]:
        require(request, "group_snapshot_id")
        group_id = parse_id(request.group_snapshot_id)
        if group_id is not None and group_id.is_own("group"):
            ceph = await self._credentials.for_call(request.secrets, group_id.place)
            if record := await in_thread(partial(images.read_record, ceph, group_id)):
                return Group(ceph, group_id, list(map(volume_id, record.source.split()))), record
        raise NoSuchSnapshot(f"no group snapshot {request.group_snapshot_id[:130]!r}")

    async def _create(self, group: Group) -> csi.VolumeGroupSnapshot:
        sources = " ".join(map(str, group.volumes))
        record = await in_thread(partial(images.read_record, group.ceph, group.id))
        if record is None:
            try:
                await self._capture(group)
            except StorageError:
                await group.discard()
                raise
            record = Record(0, sources, time.time())
            await in_thread(partial(images.write_record, group.ceph, group.id, record))
        if record.source != sources:
            raise NameTaken(f"{group.id} is a group of other volumes: {record.source}")
        await group.finish()
        return await group.message(record.created)

    async def _capture(self, group: Group) -> None:
        for seconds in FREEZE_SECONDS:
            await group.prepare()
            clients = await group.clients()
            async with self._freezing:  # a node has room for one order
                error = await Freeze(self._client, self._driver, _by_node(clients), seconds).around(group.capture)
            if not error and await group.clients() != clients:
                error = "a volume was mounted or unmounted meanwhile"
            if not error:
                return
            log.info("an attempt at a group snapshot failed", group=str(group.id), error=error)
        raise InvalidRequest(f"these volumes can't be captured at one instant: {error}")


def _by_node(clients: Mapping[Id, frozenset[tuple[str, str]]]) -> dict[str, list[str]]:
    volumes: dict[str, list[str]] = {}
    for volume, writers in clients.items():
        for node in {node for node, _ in writers}:
            volumes.setdefault(node, []).append(str(volume))
    return volumes
