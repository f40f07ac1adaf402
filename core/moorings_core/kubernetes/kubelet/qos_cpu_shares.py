"""CPU shares of the QoS classes, alongside Guaranteed pods: Burstable gets the sum of its pods' requests, BestEffort the minimum.

Without this one busy pod that asks for nothing would weigh as much as a whole cpu that another one has asked for.
Their parent, `kubepods`, gets the node's capacity. The eviction threshold is not subtracted, so that eviction precedes the OOM killer.
Source: upstream's pkg/kubelet/cm/qos_container_manager_linux.go and node_container_manager_linux.go.
"""

import asyncio
from collections.abc import Mapping

from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.base.log import get_logger
from moorings_core.base.values.quantity import to_int, to_milli
from moorings_core.ports.objects import Object, uid_of
from moorings_core.ports.runtime import Resources

from .cgroup_drivers import CgroupDriver
from .container_spec import SHARES_LEAST, cpu_request, shares

log = get_logger(__name__)
KUBEPODS = "kubepods"
BURSTABLE = "burstable"
BEST_EFFORT = "besteffort"


class QosCpuShares:
    """Sums up what burstable pods ask for, and sets the classes' shares when that changes."""

    def __init__(self, driver: CgroupDriver, capacity: Mapping[str, str] | None = None) -> None:
        self._driver = driver
        self._fixed = {driver.path(KUBEPODS, BEST_EFFORT): Resources(cpu_shares=SHARES_LEAST)}
        if capacity:
            self._fixed[driver.path(KUBEPODS)] = Resources(cpu_shares=shares(to_milli(capacity["cpu"])), memory=to_int(capacity["memory"]))
        self._requests: dict[str, int] = {}
        self._total = 0
        self._set: dict[str, Resources] = {}
        self._changed = asyncio.Event()
        self._changed.set()

    def count(self, pod: Object) -> None:
        """Take a pod of this node in, or what it asks for now."""
        if qos_class(pod) == "Burstable":
            self._replace(uid_of(pod), cpu_request(pod))

    def drop(self, uid: str) -> None:
        """Leave out a pod that has ended."""
        self._replace(uid, 0)

    async def run(self) -> None:
        """Keep the weights until cancelled."""
        while True:
            await self._changed.wait()
            self._changed.clear()
            await asyncio.to_thread(self.apply)

    def apply(self) -> None:
        """Set what is not set yet; a class whose cgroup is not there yet gets its shares with its first pod."""
        burstable = {self._driver.path(KUBEPODS, BURSTABLE): Resources(cpu_shares=shares(self._total))}
        for path, wanted in (burstable | self._fixed).items():
            if self._set.get(path) == wanted:
                continue
            try:
                self._driver.limit(path, wanted)
                self._set[path] = wanted
            except FileNotFoundError:
                continue
            except OSError as error:
                log.warning("setting the limits of a cgroup failed", cgroup=path, error=str(error))

    def _replace(self, uid: str, milli: int) -> None:
        before = self._requests.pop(uid, 0)
        if milli:
            self._requests[uid] = milli
        if milli != before:
            self._total += milli - before
            self._changed.set()
