"""How many volumes a node takes, asked of drivers again as often as their CSIDrivers say (nodeAllocatableUpdatePeriodSeconds).

Source: the kubelet, csi_node_updater.go (KEP-4876).
"""

import asyncio

from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.ports.errors import ApiError

from .client import CsiError
from .csi_driver_lister import CsiDriverLister
from .driver_registration import PluginWatcher

log = get_logger(__name__)


class VolumeLimits:
    """Keeps the limits in CSINode as the drivers of this node have them."""

    def __init__(self, csi_drivers: CsiDriverLister, plugins: PluginWatcher) -> None:
        self._csi_drivers, self._plugins = csi_drivers, plugins
        self._asked: dict[str, float] = {}
        """When each driver was asked last: at its registration, or since"""
        self._changed = asyncio.Event()

    async def run(self) -> None:
        """Ask until cancelled."""
        self._csi_drivers.on_change(lambda old, new: self._changed.set())
        self._plugins.on_registered.append(self._changed.set)
        self._plugins.on_gone.append(self._changed.set)
        while True:
            self._changed.clear()
            wait = await self._look(asyncio.get_running_loop().time())
            await is_set_within(self._changed, wait)

    async def _look(self, now: float) -> float | None:
        """Ask the drivers whose time has come; return the seconds until the next one's, None where there is none."""
        periods = {
            name: float(self._csi_drivers.spec(name).get("nodeAllocatableUpdatePeriodSeconds") or 0) for name in self._plugins.drivers
        }
        periods = {name: period for name, period in periods.items() if period}
        self._asked = {name: self._asked.get(name, now) for name in periods}
        for name, period in periods.items():
            if self._asked[name] + period <= now:
                self._asked[name] = now
                await self._ask(name)
        return min((self._asked[name] + period - now for name, period in periods.items()), default=None)

    async def _ask(self, name: str) -> None:
        try:
            await self._plugins.refresh_limit(name)
        except (CsiError, ApiError, OSError) as error:
            log.warning("limit of volumes not known", driver=name, error=str(error))
