"""A volume on its way through a CSI driver, by the calls that the driver's capabilities ask for. Source: CSI 1.11, "Volume Lifecycle"."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, CsiError

Mode = csi.VolumeCapability.AccessMode
MOUNT = csi.VolumeCapability(mount=csi.VolumeCapability.MountVolume(), access_mode=Mode(mode=Mode.SINGLE_NODE_WRITER))


class CsiDriver:
    """A driver that answers on its socket, and what it can do."""

    def __init__(self, client: CsiClient, name: str, abilities: frozenset[str], node: str) -> None:
        self.call, self.name, self.abilities, self.node = client.call, name, abilities, node
        self.class_parameters: Mapping[str, str] = {}
        """Of the StorageClass of its volumes"""
        self.secrets: Mapping[str, str] = {}
        """The data of that class' Secret"""

    @classmethod
    async def ask(cls, client: CsiClient, name: str) -> CsiDriver:
        """Ask a driver for its capabilities and its name of this node."""
        found: set[str] = set()
        for service in ("Controller", "Node"):
            answer = await client.call(f"{service}GetCapabilities")
            found |= {type(each.rpc).Type.Name(each.rpc.type) for each in answer.capabilities}
        return cls(client, name, frozenset(found), (await client.call("NodeGetInfo")).node_id)


class CsiVolume:
    """One volume. Each method may be called again, as the agent does when it has not heard the answer."""

    def __init__(self, driver: CsiDriver, root: Path, name: str, size: int, source: Any = None) -> None:
        self._driver, self._name, self._size, self._source = driver, name, size, source
        self.staging, self.target = root / "staging" / name, root / "mounts" / name
        self.id, self._about = "", dict[str, str]()
        self._attached = dict[str, str]()

    async def create(self) -> str:
        """Make the volume and return its id."""
        more: dict[str, Any] = {"volume_capabilities": [MOUNT], "capacity_range": csi.CapacityRange(required_bytes=self._size)}
        more |= {"volume_content_source": self._source} if self._source is not None else {}
        more |= {"parameters": self._driver.class_parameters, "secrets": self._driver.secrets}
        answer = await self._driver.call("CreateVolume", name=self._name, **more)
        self.id, self._about = str(answer.volume.volume_id), dict(answer.volume.volume_context)
        return self.id

    async def publish(self, *, read_only: bool = False) -> Path:
        """Attach, stage and mount the volume; return where."""
        given: dict[str, Any] = {"volume_id": self.id, "volume_capability": MOUNT, "volume_context": self._about}
        given["secrets"] = self._driver.secrets
        if "PUBLISH_UNPUBLISH_VOLUME" in self._driver.abilities:
            answer = await self._driver.call("ControllerPublishVolume", node_id=self._driver.node, **given)
            self._attached = dict(answer.publish_context)
        given["publish_context"] = self._attached
        if "STAGE_UNSTAGE_VOLUME" in self._driver.abilities:
            with suppress(FileExistsError):
                self.staging.mkdir(parents=True)
            given["staging_target_path"] = str(self.staging)
            await self._driver.call("NodeStageVolume", **given)
        self.target.parent.mkdir(parents=True, exist_ok=True)
        await self._driver.call("NodePublishVolume", target_path=str(self.target), readonly=read_only, **given)
        return self.target

    async def unpublish(self) -> None:
        """Undo publish."""
        await self._driver.call("NodeUnpublishVolume", volume_id=self.id, target_path=str(self.target))
        if "STAGE_UNSTAGE_VOLUME" in self._driver.abilities:
            await self._driver.call("NodeUnstageVolume", volume_id=self.id, staging_target_path=str(self.staging))
        if "PUBLISH_UNPUBLISH_VOLUME" in self._driver.abilities:
            await self._driver.call("ControllerUnpublishVolume", volume_id=self.id, node_id=self._driver.node, secrets=self._driver.secrets)

    async def grow(self, size: int) -> bool:
        """Give a volume that is mounted more room; return False where it gets that with its next mount only."""
        fields: dict[str, Any] = {"volume_id": self.id, "capacity_range": csi.CapacityRange(required_bytes=size)}
        fields["secrets"] = self._driver.secrets
        answer = await self._driver.call("ControllerExpandVolume", volume_capability=MOUNT, **fields)
        if answer.node_expansion_required:
            fields |= {"staging_target_path": str(self.staging)} if "STAGE_UNSTAGE_VOLUME" in self._driver.abilities else {}
            try:
                await self._driver.call("NodeExpandVolume", volume_path=str(self.target), **fields)
            except CsiError as error:
                if error.code != "FAILED_PRECONDITION":
                    raise
                return False
        return True

    async def delete(self) -> None:
        """Remove the volume with its data."""
        await self._driver.call("DeleteVolume", volume_id=self.id, secrets=self._driver.secrets)
