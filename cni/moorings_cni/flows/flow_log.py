"""The flow log of a node: starts recording for its first reader, and gives each reader what it selected."""

import asyncio
import time
from collections.abc import AsyncIterator, Sequence

from moorings_cni.ipam import Ipam
from moorings_cni.network_policy.nftables_enforcer import PolicyEnforcer
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.base.supervise import in_own_task
from moorings_core.client.flows import sources
from moorings_core.client.flows.reader import encode, timestamp
from moorings_core.client.flows.selection import Selection
from moorings_core.ports.flows import HEARTBEAT_SECONDS, Flow, LeftOut
from moorings_core.ports.node import NodeContext

from .peer_names import seen_from_namespace

log = get_logger(__name__)
LINGER_SECONDS = 30.0
"""Recording outlasts its last reader, because starting it lists all pods and Services"""
MAX_WAITING_RECORDS = 2000


class Reader:
    """The records that wait for one reader."""

    def __init__(self, selection: Selection) -> None:
        self.wake = asyncio.Event()
        self.problem = ""
        self._selection = selection
        self._lines: list[bytes] = []
        self._overflow = 0

    def offer(self, record: Flow | LeftOut) -> None:
        """Queue a record if it is selected, or count it if the queue is full."""
        if selected := self._selection.apply(record):
            if self._selection.scope and selected["kind"] == "Flow":
                selected = seen_from_namespace(selected)
            if len(self._lines) < MAX_WAITING_RECORDS:
                self._lines.append(encode(selected))
            else:
                self._overflow += selected["count"] if selected["kind"] == "LeftOut" else 1
            self.wake.set()

    async def take(self, node: str) -> bytes:
        """Return the next lines, or a heartbeat."""
        await is_set_within(self.wake, HEARTBEAT_SECONDS)
        self.wake.clear()
        if self._overflow:
            self._lines.append(encode(LeftOut(kind="LeftOut", time=timestamp(), node=node, count=self._overflow, cause="slow reader")))
        lines = b"".join(self._lines)
        self._lines = []
        self._overflow = 0
        return lines or b"\n"


class FlowLog:
    """A failure of recording ends the streams with its cause, and leaves the pod network alone."""

    def __init__(self, context: NodeContext, ipam: Ipam, enforcer: PolicyEnforcer) -> None:
        self._context = context
        self._ipam = ipam
        self._enforcer = enforcer
        self._readers: set[Reader] = set()
        self._wanted = asyncio.Event()
        self._is_recording = False
        self._last_read = 0.0

    async def run(self) -> None:
        """Serve readers until cancelled."""
        try:
            with sources.register(self._context.name, self._stream):
                while True:
                    await self._wanted.wait()
                    try:
                        await in_own_task(self._record())
                    except* Exception as failures:
                        self._fail(failures)
                    self._is_recording = False
                    if all(reader.problem for reader in self._readers):
                        self._wanted.clear()
        finally:
            self._end_streams("the pod network is restarting")

    async def _record(self) -> None:
        from .recorder import Recorder  # most nodes are never watched

        async with asyncio.TaskGroup() as tasks:
            recording = tasks.create_task(Recorder(self._context, self._ipam, self._enforcer).run(self._started, self._publish))
            while self._readers or time.monotonic() - self._last_read < LINGER_SECONDS:
                await asyncio.sleep(1)
            self._is_recording = False
            recording.cancel()

    def _started(self) -> None:
        self._is_recording = True
        for reader in self._readers:
            reader.wake.set()

    def _publish(self, records: Sequence[Flow | LeftOut]) -> None:
        for reader in self._readers:
            for record in records:
                reader.offer(record)

    def _fail(self, error: BaseException) -> None:
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        log.warning("recording flows failed", error=repr(error))
        self._end_streams(f"recording flows failed: {str(error).partition(chr(10))[0] or type(error).__name__}")

    def _end_streams(self, problem: str) -> None:
        for reader in self._readers:
            reader.problem = problem
            reader.wake.set()

    async def _stream(self, selection: Selection) -> AsyncIterator[bytes]:
        reader = Reader(selection)
        self._readers.add(reader)
        self._wanted.set()
        try:
            while not self._is_recording and not reader.problem:
                await reader.wake.wait()
                reader.wake.clear()
            yield encode({"kind": "NodeStatus", "node": self._context.name, "problem": reader.problem})
            while not reader.problem:
                yield await reader.take(self._context.name)
        finally:
            self._readers.discard(reader)
            self._last_read = time.monotonic()
