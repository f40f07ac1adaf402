"""Attach with stdin: the container reads all of it, even if its process closes its output early.

containerd stops to pass input on once the stdout or stderr of the same connection has ended, as that of `sh -c 'cat > FILE'` has at once.
So input has a connection of its own, and the session ends with the container, or with the input where that is not the container's only
one. Output is connected first: containerd joins it to the container a moment after it has accepted the streams, and what the container
answers to input before that is lost. Source: containerd, cri/io/container_io.go (ContainerIO.Attach); containerd issue 12734.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace

from .client_streams import Client
from .remote_command import Channels, RemoteCommandSession, Upstream

LOOK_SECONDS = 0.1
"""How often a container is looked at whose output has ended while its input has not"""


class AttachSession(RemoteCommandSession):
    """One attach with input and output, and without a terminal, whose output and input end by themselves.

    urls: where output and input are streamed; once: the container's input ends with this; running: whether the container does.
    """

    def __init__(self, urls: tuple[str, str], channels: Channels, running: Callable[[], Awaitable[bool]], *, once: bool) -> None:
        super().__init__(urls[0], replace(channels, stdin=False))
        self._input = Upstream(urls[1], Channels(stdin=True, stdout=False, stderr=False, tty=False))
        self._running, self._once = running, once

    def _upstreams(self) -> tuple[Upstream, ...]:
        return self._output, self._input

    async def _verdict(self, client: Client) -> bytes:
        output, given = (asyncio.create_task(upstream.receive(client)) for upstream in (self._output, self._input))
        try:
            await asyncio.wait((output, given), return_when=asyncio.FIRST_COMPLETED)
            if given.done() and (self._once or output.done()):
                return await output
            while not given.done() and await self._running():
                await asyncio.wait((given,), timeout=LOOK_SECONDS)
            return output.result() if output.done() else given.result()
        finally:
            output.cancel()
            given.cancel()
