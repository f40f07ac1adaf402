"""Watches the locations that are in use, and reports their problems: on the Node, as Events, and in `moorings cluster status`."""

import asyncio
import time
from collections.abc import Sequence

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.threads import in_thread
from moorings_csi.errors import StorageError, Unavailable

from .groups import Groups
from .locations import Locations, thin_pool_of
from .volume_group import WAIT_SECONDS

log = get_logger(__name__)
COMPONENT = "lvm"
INTERVAL_SECONDS = 10.0
LONGEST_INTERVAL_SECONDS = 60.0
PAUSE_FACTOR = 10
"""Where LVM scans many devices, watching must not keep its lock from the volumes' calls"""
FORGET_SECONDS = 300.0
"""The capacity of each class and the condition of each mounted volume are asked for every minute"""


class Monitor:
    """every_node: a missing volume group is a problem."""

    def __init__(self, groups: Groups, locations: Locations, *, every_node: bool) -> None:
        self._groups = groups
        self._locations = locations
        self._every_node = every_node
        self._asked: dict[str, float] = {}
        self._problems: dict[str, str] = {}
        self._refused_devices: Sequence[str] = ()

    def add_devices(self) -> None:
        """Add the configured devices to their groups. Blocks."""
        self._refused_devices = self._groups.add_devices()

    def watch(self, location: str) -> str:
        """Keep watching a location, and return its last known problem, or ""."""
        self._asked[location] = time.monotonic()
        return self._problems.get(location, "")

    async def run(self) -> None:
        """Watch until cancelled."""
        reported = ""
        duration = 0.0
        try:
            while True:
                await asyncio.sleep(min(max(INTERVAL_SECONDS, PAUSE_FACTOR * duration), LONGEST_INTERVAL_SECONDS))
                started = time.monotonic()
                inspection = asyncio.ensure_future(in_thread(self.inspect))
                try:
                    if not (await asyncio.wait([inspection], timeout=WAIT_SECONDS))[0]:
                        problems.report(COMPONENT, f"LVM has not answered for {WAIT_SECONDS} s: check this node's disks")
                    message = await inspection
                finally:
                    inspection.cancel()
                duration = time.monotonic() - started
                problems.report(COMPONENT, message)
                if message and message != reported:
                    log.warning("LVM needs attention", problem=message)
                reported = message
        finally:
            problems.clear(COMPONENT)

    def inspect(self) -> str:
        """Return all problems, or "". Blocks."""
        for location, asked in self._asked.copy().items():
            if time.monotonic() > asked + FORGET_SECONDS:
                del self._asked[location]
        if self._refused_devices:  # one may have been plugged in or emptied since
            try:
                self.add_devices()
            except (StorageError, OSError) as error:
                self._refused_devices = [str(error)]
        self._problems = {location: self._problem(location) for location in self._asked.copy()}
        return "; ".join(dict.fromkeys(filter(None, (*self._problems.values(), *self._refused_devices))))

    def _problem(self, location: str) -> str:
        try:
            return self._inspect(location)
        except (StorageError, OSError, ValueError) as error:
            return str(error)

    def _inspect(self, location: str) -> str:
        group = self._locations.group(location)
        if not self._every_node and group.space() is None:
            return ""
        if not thin_pool_of(location):
            self._locations.space(location)
            return ""
        try:
            return self._locations.problem(location, group.volumes())
        except Unavailable:
            self._locations.space(location)  # its error says more if the group is missing
            raise
