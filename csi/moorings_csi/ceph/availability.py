"""Reports that Ceph does not answer. Mounted volumes don't show that: their I/O just waits.

Source: Ceph's doc/dev/network-protocol.rst, by which a daemon sends its banner first; Linux's include/linux/ceph/msgr.h for the banners.
"""

import asyncio
from collections.abc import Sequence
from contextlib import closing
from errno import ENOENT
from functools import partial
from urllib.parse import urlsplit

from moorings_core.base.monitoring.problem_watch import watch
from moorings_core.base.threads import in_thread
from moorings_csi.errors import InvalidRequest, StorageError

from .credentials import Credentials

INTERVAL_SECONDS = 20.0
BANNER_SECONDS = 3.0
BANNER = b"ceph v"
DEFAULT_PORTS = (3300, 6789)
ABSENT_OBJECT = "moorings-probe"


async def watch_availability(monitors: Sequence[str], credentials: Credentials, pool: str | None) -> None:
    """Watch the monitors, and a pool if one is given, until cancelled."""
    await watch("ceph", partial(problem, monitors, credentials, pool), INTERVAL_SECONDS)


async def problem(monitors: Sequence[str], credentials: Credentials, pool: str | None) -> str:
    """Return why Ceph can't be used, or ""."""
    if not any(await asyncio.gather(*map(_answers, monitors))):
        return f"no monitor of Ceph answers at {', '.join(monitors)}, so the I/O of its volumes waits: check Ceph and the route to it"
    return await _pool_problem(credentials, pool) if pool else ""


async def _answers(monitor: str) -> bool:
    """This needs no key, which a node may read only while it has a volume."""
    address = urlsplit(f"//{monitor}")
    ports = [address.port] if address.port else DEFAULT_PORTS
    return any(await asyncio.gather(*(_sends_banner(address.hostname, port) for port in ports)))


async def _sends_banner(host: str | None, port: int) -> bool:
    try:
        async with asyncio.timeout(BANNER_SECONDS):
            reader, writer = await asyncio.open_connection(host, port)
            with closing(writer):
                return await reader.readexactly(len(BANNER)) == BANNER
    except (OSError, EOFError):
        return False


async def _pool_problem(credentials: Credentials, pool: str) -> str:
    """It takes the monitors and an OSD to say that an object does not exist."""
    try:
        ceph = await credentials.for_call({}, pool)
    except InvalidRequest:  # the Secret is not needed before the first claim
        return ""
    try:
        await in_thread(partial(ceph.run, "rados", "-p", pool, "stat", ABSENT_OBJECT, accept=[ENOENT]))
    except StorageError as error:
        return f"the pool {pool} can't be read: {error}"
    return ""
