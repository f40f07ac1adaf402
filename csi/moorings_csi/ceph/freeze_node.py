"""The node's side of `freeze_protocol`."""

import asyncio
import threading
from collections.abc import Callable, Sequence
from functools import partial

from moorings_core.base.threads import in_thread
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import CSI_NODES
from moorings_core.kernel import filesystems
from moorings_core.ports.client import Client
from moorings_csi.errors import FailedPrecondition, StorageError
from moorings_csi.freezing import frozen

from .freeze_protocol import FLUSH, FREEZE, MAX_SECONDS, Order, Reply


class Hold:
    """One freeze. It has a thread of its own, so that it ends in time whatever the event loop does."""

    def __init__(self, order: Order, mount_points: Sequence[str]) -> None:
        self.attempt = order.attempt
        self.release = threading.Event()
        self._is_settled = threading.Event()
        self._error = ""
        self._thread = threading.Thread(target=self._hold, args=(mount_points, min(order.seconds, MAX_SECONDS)), daemon=True)

    def begin(self) -> str:
        """Block until the file systems are frozen. Return the error, if any."""
        self._thread.start()
        self._is_settled.wait()
        return self._error

    def end(self) -> str:
        """Block until they are thawed. Return an error unless they were frozen until now."""
        self.release.set()
        self._thread.join()
        return self._error

    def _hold(self, mount_points: Sequence[str], seconds: float) -> None:
        try:
            with frozen(mount_points) as held:
                if len(held) < len(mount_points):
                    raise FailedPrecondition("something else has frozen one of the volumes")
                self._is_settled.set()
                if not self.release.wait(seconds):
                    raise FailedPrecondition(f"the snapshots took longer than {seconds:g} s")
        except (StorageError, OSError) as error:
            self._error = str(error)
        finally:
            self._is_settled.set()


class NodeFreezer:
    """Carries out the orders for one node. `mount_point` returns where an image is mounted, or raises StorageError."""

    def __init__(self, client: Client, driver: str, node: str, mount_point: Callable[[str], str]) -> None:
        self._client = client
        self._driver = driver
        self._node = node
        self._mount_point = mount_point
        self._csi_nodes = Informer(client, CSI_NODES, fields=f"metadata.name={node}")
        self._hold: Hold | None = None
        self._reply: Reply | None = None

    async def run(self) -> None:
        """Work until cancelled."""
        work: KeyedWorker[str] = KeyedWorker("freeze", self._answer)
        self._csi_nodes.on_change(lambda old, new: work.add(self._node))
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._csi_nodes.run())
                await work.run()
        finally:
            if self._hold is not None:
                self._hold.release.set()

    async def _answer(self, node: str) -> None:
        csi_node = self._csi_nodes.get(node)
        order = Order.read(csi_node, self._driver)
        sent = Reply.read(csi_node, self._driver)
        if order is None or (sent is not None and sent.answers(order)):
            return
        if self._reply is None or not self._reply.answers(order):
            try:
                error = await in_thread(partial(self._carry_out, order))
            except (StorageError, OSError) as failure:
                error = str(failure)
            self._reply = Reply(order.attempt, order.step, error)
        await self._client.patch(CSI_NODES, node, "", self._reply.as_patch(self._driver))

    def _carry_out(self, order: Order) -> str:
        thaw_error = self._thaw(order.attempt)
        if order.step == FLUSH:
            for image in order.images:
                filesystems.sync(self._mount_point(image))
            return ""
        if order.step == FREEZE:
            self._hold = Hold(order, [self._mount_point(image) for image in order.images])
            return self._hold.begin()
        return thaw_error

    def _thaw(self, attempt: str) -> str:
        hold, self._hold = self._hold, None
        if hold is None:
            return "the driver has restarted during the freeze"
        error = hold.end()
        return error if hold.attempt == attempt else "another group snapshot has ended the freeze"
