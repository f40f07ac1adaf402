"""Clients that leave as soon as they have asked for a container's streams: leaving.py URL..., in the runtime's network namespace."""

import asyncio
import sys

from moorings_core.kubernetes.kubelet.streams.remote_command import Channels, Upstream

AT_ONCE = 10


async def leave(url: str) -> None:
    """Open the streams, and go without a word."""
    upstream = Upstream(url, Channels(stdin=False, stdout=True, stderr=True, tty=False))
    await upstream.open()
    upstream.close()


async def main(urls: list[str]) -> None:
    """Do it for all, some at once."""
    for first in range(0, len(urls), AT_ONCE):
        await asyncio.gather(*map(leave, urls[first : first + AT_ONCE]))


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1:]))
