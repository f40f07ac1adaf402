"""`cluster status` agrees with reality: it names a node that is off, and has no complaint about a lab that has recovered."""

import asyncio
import time
from contextlib import suppress

from moorings_core.client.admin_client import with_client
from moorings_core.client.http import HttpClient
from moorings_core.health.cluster_status import cluster_status
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.findings import Finding
from moorings_labs.explore.stage import Stage
from moorings_labs.explore.steps import Round
from moorings_labs.explore.verdicts import Violation
from moorings_labs.node import node_processes

from .judge import Judge

READ_SECONDS = 5
SPARE_SECONDS = 6
"""After a node's grace period, for the controller's next look"""


class Status(Judge):
    """Only a round of one step shows what the status has to say, because another step may delay the controller."""

    promise = "cluster status agrees with reality"

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._node = ""
        self._last_seen = 0.0

    def begin(self, steps: Round) -> None:
        """Choose the node to watch."""
        inventory = self.stage.inventory
        is_plain_node = len(steps) == 1 and steps[0].target in inventory.nodes and steps[0].target not in inventory.servers
        self._node = steps[0].target if is_plain_node and self._has_status else ""
        self._last_seen = time.time()

    def watch(self) -> None:
        """Ask once about a node that has been off for long enough."""
        lab = self.stage.lab
        if not self._node or node_processes.pid_of(lab.layout, self._node):
            self._last_seen = time.time()
            return
        seconds = time.time() - self._last_seen
        if seconds < self.stage.config.timing.node_grace + SPARE_SECONDS:
            return
        with suppress(MooringsError, OSError):  # the next call asks again
            is_named = any(self._node in complaint.text.split() for complaint in self._complaints())
            if not is_named and not node_processes.pid_of(lab.layout, self._node):
                raise Violation(self.promise, f"it does not name {self._node}, which is off for {seconds:.0f} s", since=self._last_seen)
            self._node = ""

    def obstacle(self, healed: float) -> str:
        """Return its complaints."""
        return "; ".join(f"it says of a lab that has recovered: {complaint.text}" for complaint in self._complaints())

    @property
    def _has_status(self) -> bool:
        return self.stage.lab.distribution.has("cluster status")

    def _complaints(self) -> list[Finding]:
        if not self._has_status:
            return []
        findings = with_client(self.stage.cluster.kubeconfig, _read)
        # A fault may fail a move, and the status rightly says so until someone dismisses it.
        return [finding for finding in findings if finding.is_error and finding.area != "moves"]


async def _read(client: HttpClient) -> list[Finding]:
    async with asyncio.timeout(READ_SECONDS):
        return await cluster_status(client)
