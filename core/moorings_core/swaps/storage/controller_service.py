"""Starts the CSI controller service of a storage backend in the server's process, and tries whether it reaches its storage."""

from __future__ import annotations

import asyncio
import os
import tempfile
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from moorings_core.base.descriptors import opened
from moorings_core.base.polling import until_async
from moorings_core.base.supervise import until
from moorings_core.config.backend_calls import call_backend, rehearse, run_component
from moorings_core.config.backends import BrokenBackend, registered
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, is_listening
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver, describe_controller
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.storage import ControlledFromServer, ControllerContext
from moorings_core.volumes.planning.driver_set import NodeDriver

START_SECONDS = 120.0
"""An SDK may take long to import on a busy machine"""
POLL_SECONDS = 0.05
Work = Callable[[Driver], Awaitable[None]]


async def with_controller(
    client: Client, config: ClusterConfig, driver: NodeDriver, directory: Path, work: Work, *, is_trial: bool = False
) -> None:
    """Run a driver's controller while `work` uses it. Raises what either of them fails with."""
    backend = await call_backend(driver.backend, partial(registered, "storage", driver.backend))
    if not isinstance(backend, ControlledFromServer):
        raise BrokenBackend(f"the storage backend {driver.backend!r} declares controller_in_server, but has no create_controller")
    with short_name(directory) as short:
        socket = short / "csi.sock"
        factory = partial(backend.create_controller, ControllerContext(client, config, socket, is_trial), driver.parameters)
        if is_trial:
            await rehearse(driver.backend, factory)
        component = factory()
        done = asyncio.Event()

        async def use() -> None:
            await _use(driver.name, socket, work)
            done.set()

        async def both() -> None:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(use())
                await run_component(driver.backend, component.run())
                raise BrokenBackend(f"the controller of {driver.name} has exited")

        await until(done, both())


async def try_controller(client: Client, config: ClusterConfig, driver: NodeDriver) -> None:
    """Raise what keeps this server from controlling a driver's volumes. Changes nothing."""
    with tempfile.TemporaryDirectory(prefix="moorings-csi-") as directory:
        await with_controller(client, config, driver, Path(directory), require_access, is_trial=True)


async def require_access(driver: Driver) -> None:
    """Raise CsiError unless the controller can read its storage."""
    if "LIST_VOLUMES" in driver.controller:
        await driver.client.call("ListVolumes", max_entries=1)


async def _use(name: str, socket: Path, work: Work) -> None:
    await until_async(lambda: is_listening(socket), START_SECONDS, POLL_SECONDS, TimeoutError)
    async with CsiClient(socket) as client:
        await work(await describe_controller(name, client))


@contextmanager
def short_name(directory: Path) -> Iterator[Path]:
    """A socket's path has some 100 bytes at most, and a data directory may be longer. Source: unix(7), proc_pid_fd(5)."""
    directory.mkdir(parents=True, exist_ok=True, mode=0o700)
    with opened(directory, os.O_PATH | os.O_DIRECTORY) as descriptor:
        yield Path(f"/proc/{os.readlink('/proc/self')}/fd/{descriptor}")
