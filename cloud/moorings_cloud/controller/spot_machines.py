"""Keeps pools of spot machines at their size: a machine that the cloud has stopped is started again, until there is capacity.

It keeps its boot disk, and so its installation and its node's key. The cluster needs no right to create machines, and no token or bundle.
Source: Compute Engine, "Spot VMs" (termination action STOP); EC2, "Behavior of Spot Instance interruptions".
"""

from functools import partial

from moorings_cloud.engine.errors import CloudError
from moorings_core.client.events import EventRecorder
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.ports.backend import Unsupported
from moorings_core.ports.objects import Object, name_of

from .context import Cloud
from .node_plan import is_to_be_started

LONGEST_RETRY = 120.0


class SpotMachines:
    """Starts machines beside the node controller, which must not wait for that."""

    def __init__(self, cloud: Cloud, events: EventRecorder) -> None:
        self._cloud = cloud
        self._events = events
        self.work: KeyedWorker[str] = KeyedWorker("spot machines", self._start, patient=True, most=lambda error: LONGEST_RETRY)

    def stopped(self, node: Object) -> None:
        """Take note that the cloud has just listed a node's machine as stopped."""
        if is_to_be_started(node):
            self.work.add(name_of(node))

    async def _start(self, name: str) -> None:
        node = self._cloud.nodes.get(name)
        provider = self._cloud.provider
        if node is None or not is_to_be_started(node):
            return
        machine = node["spec"]["providerID"]
        try:
            await self._cloud.stacks.call(partial(provider.start_machine, machine))
        except Unsupported:
            return
        except CloudError as error:
            self._events.event(node, "Warning", "MachineNotStarted", f"Starting {machine} failed, retrying: {error}", every=600)
            raise
        self._events.event(node, "Normal", "MachineStarted", f"Started the spot machine {machine} again")
