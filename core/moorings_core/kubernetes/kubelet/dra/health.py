"""The health of devices, as their drivers last reported it. It is Unknown without a report, or after the report's timeout.

Source: upstream's pkg/kubelet/cm/dra/healthinfo.go.
"""

import time
from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

from moorings_core.base.limits import MAX_DEVICES_WITH_HEALTH, MAX_HEALTH_MESSAGE_BYTES
from moorings_core.base.protos import dra_pb2 as dra
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.ports.objects import Object

TIMEOUT_SECONDS = 30
WORDS = {dra.HEALTHY: "Healthy", dra.UNHEALTHY: "Unhealthy"}
DeviceId = tuple[str, str]
"""(pool, device)"""


class _Report(NamedTuple):
    health: Object
    expires: float


class HealthCache:
    """changed(driver, devices) is called when their health has changed."""

    def __init__(self, changed: Callable[[str, Collection[DeviceId]], None]) -> None:
        self._changed = changed
        self._reports: dict[str, dict[DeviceId, _Report]] = {}
        self.expiry: KeyedWorker[str] = KeyedWorker("expiry of device health", self._expire)

    def get(self, driver: str, device: DeviceId) -> Object:
        """Return the fields `health` and `message` of a ResourceHealth."""
        report = self._reports.get(driver, {}).get(device)
        return {"health": "Unknown"} if report is None else report.health

    def update(self, driver: str, devices: Sequence[dra.DeviceHealth]) -> None:
        """Take in a report; devices that it leaves out keep their health until its timeout."""
        reports, now, changed = self._reports.setdefault(driver, {}), time.monotonic(), set()
        for each in devices:
            device, health = (each.device.pool_name, each.device.device_name), _health(each)
            if device in reports or len(reports) < MAX_DEVICES_WITH_HEALTH:
                if health != self.get(driver, device):
                    changed.add(device)
                reports[device] = _Report(health, now + (max(each.health_check_timeout_seconds, 0) or TIMEOUT_SECONDS))
        self.expiry.add(driver)
        self._changed(driver, changed)

    def clear(self, driver: str) -> None:
        """Forget all reports of a driver."""
        self._changed(driver, self._reports.pop(driver, {}))

    async def _expire(self, driver: str) -> float | None:
        reports, now = self._reports.get(driver, {}), time.monotonic()
        expired = {device for device, report in reports.items() if report.expires <= now}
        for device in expired:
            del reports[device]
        self._changed(driver, expired)
        return min((report.expires - now for report in reports.values()), default=None)


def _health(report: dra.DeviceHealth) -> Object:
    message = report.message
    if len(encoded := message.encode()) > MAX_HEALTH_MESSAGE_BYTES:
        message = encoded[: MAX_HEALTH_MESSAGE_BYTES - 3].decode(errors="ignore") + "..."
    return {"health": WORDS.get(report.health, "Unknown")} | ({"message": message} if message else {})
