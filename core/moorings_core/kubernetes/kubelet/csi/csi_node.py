"""CSINode: the drivers on this node with their node id, topology keys and attach limit; and the node's topology labels.

The entry goes with the driver, as the leader for a driver's volumes is chosen among the nodes that list it. Labels stay, because the node
affinity of volumes refers to them. Source: kubelet, nodeinfomanager.go (InstallCSIDriver, UninstallCSIDriver).
"""

from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers.snapshot_classes import SnapshotSupport, support_annotation
from moorings_core.client.lookup import create_or_get, find
from moorings_core.client.resources import CSI_NODES, NODES
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, annotation_of, uid_of


class CsiNodeWriter:
    """Writes the entries of one node."""

    def __init__(self, client: Client, node: str) -> None:
        self._client, self._node = client, node

    async def drivers(self) -> Sequence[str]:
        """Return the names of the drivers that CSINode lists. Raises ApiError."""
        known = await find(self._client, CSI_NODES, self._node)
        if known is None:
            return []
        return [driver["name"] for driver in known["spec"].get("drivers") or ()]

    async def install(self, driver: str, node_id: str, topology: Mapping[str, str], volume_limit: int) -> None:
        """Enter a driver. Raises ApiError."""
        if topology:
            await self._client.patch(NODES, self._node, "", {"metadata": {"labels": dict(topology)}})
        entry: Object = {"name": driver, "nodeID": node_id, "topologyKeys": sorted(topology)}
        if volume_limit:
            entry["allocatable"] = {"count": volume_limit}
        known = await find(self._client, CSI_NODES, self._node) or await self._create()
        present = known["spec"].get("drivers") or ()
        if entry in present:
            return
        others = [d for d in present if d["name"] != driver]
        if any(d["name"] == driver and _fixed(d) != _fixed(entry) for d in present):
            known = await self._client.update(CSI_NODES, {**known, "spec": {"drivers": others}})  # an entry's node id can't be changed
        await self._client.update(CSI_NODES, {**known, "spec": {"drivers": [*others, entry]}})

    async def report_snapshots(self, driver: str, support: SnapshotSupport) -> None:
        """Note which snapshots an installed driver can take here. Raises ApiError."""
        key = support_annotation(driver)
        if annotation_of(await self._client.get(CSI_NODES, self._node), key) != support:
            await self._client.patch(CSI_NODES, self._node, "", {"metadata": {"annotations": {key: support.value}}})

    async def uninstall(self, driver: str) -> None:
        """Remove a driver's entry, if there is one. Raises ApiError."""
        known = await find(self._client, CSI_NODES, self._node)
        if known is None:
            return
        present = known["spec"].get("drivers") or ()
        others = [d for d in present if d["name"] != driver]
        if len(others) < len(present):
            await self._client.update(CSI_NODES, {**known, "spec": {"drivers": others}})

    async def _create(self) -> Object:
        node = await self._client.get(NODES, self._node)
        owner = {"apiVersion": "v1", "kind": "Node", "name": self._node, "uid": uid_of(node)}
        metadata = {"name": self._node, "ownerReferences": [owner]}
        fresh = {"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": metadata, "spec": {"drivers": []}}
        return await create_or_get(self._client, CSI_NODES, fresh)


class KubeletsCsiNode(CsiNodeWriter):
    """A CSINode whose entries another kubelet writes."""

    async def install(self, driver: str, node_id: str, topology: Mapping[str, str], volume_limit: int) -> None:
        """Leave it to the kubelet."""

    async def uninstall(self, driver: str) -> None:
        """Leave it to the kubelet."""


def _fixed(entry: Object) -> Object:
    return {field: entry.get(field) or [] for field in ("nodeID", "topologyKeys")}
