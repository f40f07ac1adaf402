"""Whether new connections still arrive at node ports. Source: Linux's Documentation/networking/proc_net_tcp.rst"""

import asyncio
from collections.abc import Collection
from contextlib import suppress

QUIET_SECONDS = 1.0
MOST_SECONDS = 30.0
"""Clients that use a node port directly never leave"""


async def until_quiet(ports: Collection[int]) -> None:
    """Return once a second has brought no new TCP connection, or after MOST_SECONDS."""
    with suppress(TimeoutError):
        async with asyncio.timeout(MOST_SECONDS):
            before = await asyncio.to_thread(_connections, ports)
            while True:
                await asyncio.sleep(QUIET_SECONDS)
                now = await asyncio.to_thread(_connections, ports)
                if now <= before:
                    return
                before = now


def _connections(ports: Collection[int]) -> set[tuple[str, str]]:
    """Short connections that this side has closed are seen too, in TIME_WAIT."""
    suffixes = {f":{port:04X}" for port in ports}
    connections: set[tuple[str, str]] = set()
    for name in ("tcp", "tcp6"):
        with suppress(FileNotFoundError), open(f"/proc/net/{name}") as table:
            rows = (line.split(maxsplit=3) for line in table)
            connections.update((local, remote) for _, local, remote, _ in rows if local[-5:] in suffixes)
    return connections
