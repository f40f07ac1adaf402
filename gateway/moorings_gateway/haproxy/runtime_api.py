"""A client of HAProxy's runtime API. Source: HAProxy 2.6's management.txt, 9.3"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

PROMPT = b"\n> "
PAYLOAD_PROMPT = "+ \n"
SECONDS = 10
POLL_SECONDS = 0.01
AT_ONCE = 64
DONE = re.compile(
    r"\s*$|New server registered|Server deleted|New empty certificate|Transaction (created|updated)|.*(Success!|deleted)", re.DOTALL
)
"""There are no status codes: most commands say nothing when they succeed, and the others say this"""


class RuntimeApi:
    """A connection in interactive mode."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer

    @classmethod
    async def connect(cls, socket: Path, pid: int) -> RuntimeApi:
        """Return a connection to a process. Raises OSError.

        The process that it replaces shares the socket, and accepts connections until it has handled its signal.
        """
        async with asyncio.timeout(SECONDS):
            while True:
                with ExitStack() as stack, suppress(ConnectionResetError, BrokenPipeError):
                    connection = cls(*await asyncio.open_unix_connection(socket))
                    stack.callback(connection.close)
                    if f"Pid: {pid}" in (await connection.call(["prompt", "show info"]))[1].splitlines():
                        stack.pop_all()
                        return connection
                await asyncio.sleep(POLL_SECONDS)

    @property
    def is_open(self) -> bool:
        """Whether the process is still there."""
        return not (self._reader.at_eof() or self._reader.exception())

    async def call(self, commands: Sequence[str]) -> list[str]:
        """Return the answers to commands. Raises OSError, of which TimeoutError is one."""
        answers = []
        for start in range(0, len(commands), AT_ONCE):
            some = commands[start : start + AT_ONCE]
            self._writer.write("".join(f"{each}\n" for each in some).encode())
            try:
                async with asyncio.timeout(SECONDS):
                    answers += [(await self._reader.readuntil(PROMPT))[:-2].decode().lstrip(PAYLOAD_PROMPT).strip() for _ in some]
            except asyncio.IncompleteReadError as error:
                raise ConnectionResetError("haproxy has closed the connection") from error
        return answers

    def close(self) -> None:
        """Close the connection."""
        self._writer.close()


def failure(commands: Sequence[str], answers: Sequence[str]) -> str:
    """Return the first command that has failed with its answer, "" where none has. Payloads hold keys and are left out."""
    failed = (
        f"{command.splitlines()[0][:200]}: {answer[:200]}"
        for command, answer in zip(commands, answers, strict=True)
        if not DONE.match(answer)
    )
    return next(failed, "")
