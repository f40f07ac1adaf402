"""Kubelet plugin registration: the socket by which the agent, or upstream's kubelet, finds the driver.

Source: kubelet plugin registration v1; the agent watches plugins_registry/ and calls GetInfo, then NotifyRegistrationStatus.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.base.protos import registration_pb2 as registration
from moorings_core.base.protos.services import REGISTRATION

from .server import serving

log = get_logger(__name__)
CHECK_SECONDS = 2.0


class Registration:
    """Tells the agent the driver's name and socket."""

    def __init__(self, driver: str, endpoint: Path) -> None:
        self._driver, self._endpoint = driver, endpoint

    async def GetInfo(self, _: registration.InfoRequest) -> registration.PluginInfo:
        """Return what is to be registered."""
        return registration.PluginInfo(type="CSIPlugin", name=self._driver, endpoint=str(self._endpoint), supported_versions=["1.0.0"])

    async def NotifyRegistrationStatus(self, status: registration.RegistrationStatus) -> registration.RegistrationStatusResponse:
        """Log the result of the registration."""
        if status.plugin_registered:
            log.info("CSI driver registered", driver=self._driver)
        else:
            log.error("registering the CSI driver failed", driver=self._driver, error=status.error)
        return registration.RegistrationStatusResponse()


@asynccontextmanager
async def registered(driver: str, endpoint: Path, registry: Path | None) -> AsyncIterator[None]:
    """Offer a driver to the agent for the body; registry None: to nobody."""
    if registry is None:
        yield
        return
    async with serving(_socket(driver, registry), [(REGISTRATION, Registration(driver, endpoint))]):
        yield


async def until_deleted(driver: str, endpoint: Path, registry: Path | None) -> None:
    """Return when another program has deleted one of a driver's sockets: it has to listen and register again."""
    sockets = [endpoint, *([_socket(driver, registry)] if registry else [])]
    while not (missing := [path for path in sockets if not path.exists()]):
        await asyncio.sleep(CHECK_SECONDS)
    log.warning("a CSI socket was deleted by another program, listening again", socket=str(missing[0]))


def _socket(driver: str, registry: Path) -> Path:
    return registry / f"{driver}-reg.sock"
