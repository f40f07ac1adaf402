"""What a node without access to the cloud has to know of its machine: the server reads it and writes it into an annotation of the Node.

The value is JSON: {"version": 1, "providerID": ..., "boot": ..., "id": ..., "zone": ..., "limit": ...}.
"""

import asyncio
import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass
from functools import partial

from moorings_core.base.supervise import until
from moorings_core.base.values.lenient import json_object
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client
from moorings_core.ports.disks import Disks, Machine
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, annotation_of, name_of, spec_of, status_of, uid_of
from moorings_core.ports.sites import MAIN_SITE_NODES
from moorings_csi.errors import StorageError, Unavailable

from .operations import storage_call

PREFIX = "machine.storage.moorings.dev/"
VERSION = 1


class MachineRecorder:
    """The server's side. A machine is read again after each boot: it may have another type, and so another limit."""

    def __init__(self, client: Client, driver: str, disks: Disks) -> None:
        self._client = client
        self._driver = driver
        self._disks = disks
        self._nodes = Informer(client, NODES, labels=MAIN_SITE_NODES)
        self._events = EventRecorder(client, driver)
        self._work: KeyedWorker[str] = KeyedWorker("machines", self._record, patient=True)

    async def run(self) -> None:
        """Keep the records of all nodes until cancelled."""
        self._nodes.on_change(self._changed)
        async with asyncio.TaskGroup() as tasks:
            for part in (self._nodes, self._events, self._work):
                tasks.create_task(part.run())

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None and self._is_due(new):
            self._work.add(name_of(new))

    def _is_due(self, node: Object) -> bool:
        subject = _subject(node)
        return bool(subject["providerID"]) and not subject.items() <= json_object(annotation_of(node, PREFIX + self._driver)).items()

    async def _record(self, name: str) -> None:
        node = self._nodes.get(name)
        if node is None or not self._is_due(node):
            return
        subject = _subject(node)
        try:
            machine = await storage_call(partial(self._disks.machine, node["spec"]["providerID"]))
        except StorageError as error:
            self._events.event(node, "Warning", "DiskMachineUnknown", f"{self._driver} can't read the node's machine: {error}", every=600)
            raise
        metadata = {"uid": uid_of(node), "annotations": {PREFIX + self._driver: json.dumps(subject | asdict(machine))}}
        with suppress(NotFound):
            await self._client.patch(NODES, name, "", {"metadata": metadata})


@dataclass(frozen=True, slots=True)
class RecordedMachine:
    """The node's side."""

    client: Client
    driver: str
    node: str

    async def get(self) -> Machine:
        """Return the machine. Raises Unavailable, ApiError."""
        machine = recorded_machine(await self.client.get(NODES, self.node), self.driver)
        if machine is None:
            raise Unavailable(f"the server has not described the machine of node {self.node} yet")
        return machine

    async def wait(self) -> None:
        """Return as soon as the server has described the machine."""
        await self._until(lambda machine: machine is not None)

    async def wait_for_change(self, known: Machine) -> None:
        """Return when the server describes the machine differently."""
        await self._until(lambda machine: machine not in (None, known))

    async def _until(self, condition: Callable[[Machine | None], bool]) -> None:
        nodes = Informer(self.client, NODES, fields=f"metadata.name={self.node}")
        reached = asyncio.Event()
        nodes.on_change(lambda old, new: reached.set() if new and condition(recorded_machine(new, self.driver)) else None)
        await until(reached, nodes.run())


def recorded_machine(node: Object, driver: str) -> Machine | None:
    """Return the machine in a Node's annotation. One of an earlier boot counts: a node must not depend on the cloud's API to start."""
    record = json_object(annotation_of(node, PREFIX + driver))
    if record.get("version") != VERSION or record.get("providerID") != _subject(node)["providerID"]:
        return None
    with suppress(KeyError, TypeError, ValueError):
        return Machine(str(record["id"]), str(record["zone"]), int(record["limit"]))
    return None


def _subject(node: Object) -> Object:
    boot = (status_of(node).get("nodeInfo") or {}).get("bootID", "")
    return {"version": VERSION, "providerID": spec_of(node).get("providerID") or "", "boot": boot}
