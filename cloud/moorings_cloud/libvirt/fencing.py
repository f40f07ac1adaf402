"""Fencing: a machine whose Node is out of service is powered off, so that its disks can go to other machines without harm.

The taint is the user's word that a node is lost: Kubernetes then deletes its pods and detaches their volumes by force (KEP-2268). A guest
that hangs lets go of no disk, and one that is only cut off from the API still writes: its disks are free when its power is off.
"""

import asyncio
from functools import partial
from typing import Protocol, cast

from moorings_cloud.controller.context import Cloud
from moorings_cloud.controller.node_plan import SHUTDOWN, has_taint, shutdown_patch
from moorings_cloud.controller.nodes import is_of
from moorings_cloud.engine.errors import CloudError
from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import NODES
from moorings_core.ports.errors import ApiError, Conflict, NotFound
from moorings_core.ports.objects import Object, name_of

log = get_logger(__name__)
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"


class PowersOff(Protocol):
    """A provider that can cut a machine's power."""

    def power_off(self, provider_id: str) -> bool:
        """Return whether the machine ran. Raises CloudError."""


def is_to_be_off(node: Object, provider: str) -> bool:
    """Whether a node's machine has to be powered off. Pure.

    Once it is off the Node says so by a taint, until it is Ready again: so one that is started meanwhile stays on.
    """
    return is_of(node, provider) and has_taint(node, OUT_OF_SERVICE) and not is_ready(node) and not has_taint(node, SHUTDOWN)


class Fencing:
    """Follows Nodes."""

    def __init__(self, cloud: Cloud) -> None:
        self._cloud, self._provider = cloud, cast("PowersOff", cloud.provider)
        self._events = EventRecorder(cloud.client, "cloud-node-controller")
        self._woken = asyncio.Event()
        self._woken.set()
        cloud.nodes.on_change(self._changed)

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None and is_to_be_off(new, self._cloud.provider.name):
            self._woken.set()

    async def run(self) -> None:
        """Serve until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._events.run())
            while True:
                await self._woken.wait()
                self._woken.clear()
                nodes = [node for node in self._cloud.nodes.items.values() if is_to_be_off(node, self._cloud.provider.name)]
                if not all(await asyncio.gather(*map(self._fence, nodes))):
                    await asyncio.sleep(self._cloud.timing.retry)
                    self._woken.set()

    async def _fence(self, node: Object) -> bool:
        """Power a node's machine off and note it on the Node; return whether that is done."""
        name, machine = name_of(node), node["spec"]["providerID"]
        try:
            if await self._cloud.stacks.call(partial(self._provider.power_off, machine)):
                log.info("machine powered off", node=name, machine=machine)
                self._events.event(node, "Normal", "PoweredOff", f"Powered {machine} off: the node is out of service")
            await self._cloud.client.patch(NODES, name, "", shutdown_patch(node, shut_down=True))
        except (Conflict, NotFound):
            return True  # the newer version is on its way
        except (CloudError, ApiError, OSError, TimeoutError) as error:
            log.warning("powering a machine off failed, retrying", node=name, error=str(error) or type(error).__name__)
            return False
        return True
