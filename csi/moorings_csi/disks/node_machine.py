"""The machine that a node runs on: its Node in the API says which one, by spec.providerID. No metadata service is asked."""

import asyncio
from dataclasses import dataclass
from functools import partial

from moorings_core.base.supervise import until
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client
from moorings_core.ports.disks import Disks, Machine
from moorings_core.ports.objects import Object, spec_of
from moorings_csi.errors import StorageError, Unavailable

from .operations import storage_call


@dataclass(frozen=True, slots=True)
class NodeMachine:
    """provider_id: of a node that is in no API that the driver may ask; client None: there is none."""

    disks: Disks
    node: str
    client: Client | None
    provider_id: str = ""

    async def get(self) -> Machine:
        """Return the machine as the cloud has it now. Raises StorageError, ApiError."""
        return await storage_call(partial(self.disks.machine, await self._provider_id()))

    async def wait(self) -> None:
        """Return as soon as the Node says which machine it is: a cloud controller writes that after the node has joined."""
        if self.provider_id or self.client is None:
            return
        nodes, known = Informer(self.client, NODES, fields=f"metadata.name={self.node}"), asyncio.Event()
        nodes.on_change(lambda old, new: known.set() if _provider_id(new) else None)
        await until(known, nodes.run())

    async def _provider_id(self) -> str:
        if self.provider_id:
            return self.provider_id
        if self.client is None:
            raise StorageError("this machine is identified through its Node in the API: pass --kubeconfig or --provider-id")
        found = _provider_id(await self.client.get(NODES, self.node))
        if not found:
            raise Unavailable(f"node {self.node} has no spec.providerID yet")
        return found


def _provider_id(node: Object | None) -> str:
    return str(spec_of(node or {}).get("providerID") or "")
