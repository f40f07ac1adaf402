"""Finds installed programs, and runs them to their end. Daemons and streams use Popen instead."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from asyncio.subprocess import Process

SEARCH = os.pathsep.join((os.environ.get("PATH", os.defpath), "/usr/sbin", "/usr/local/sbin", os.path.dirname(sys.executable)))
"""Debian has daemons in sbin, which a user's PATH lacks; set-up links some next to Python"""
NO_LIMIT = None
"""The timeout of a program that must not be killed, or whose time grows with the data"""
GENEROUS_SECONDS = 300.0
"""The timeout of a program that takes a moment, with room for an overloaded machine"""
REAP_SECONDS = 1.0
REASON_LENGTH = 2000

Command = Sequence[str | os.PathLike[str]]


class ProgramError(OSError):
    """A program has failed. The text has its command line, so pass secrets as input or in a file."""

    def __init__(self, message: str, reason: str = "") -> None:
        """reason: the message without the command line."""
        super().__init__(message)
        self.reason = reason


class ProgramTimeout(ProgramError, TimeoutError):
    """A program was killed because its time was over."""


class Result(NamedTuple):
    """How a program has ended. A stream that was redirected is empty."""

    returncode: int
    stdout_bytes: bytes
    stderr: str

    @property
    def stdout(self) -> str:
        """The output as text; bytes that are not UTF-8 are replaced."""
        return self.stdout_bytes.decode(errors="replace")


def find(name: str) -> str | None:
    """Return the path of a program, None where it is not installed."""
    return shutil.which(name, path=SEARCH)


def run(command: Command, *, timeout: float | None, check: bool = True, input: bytes | None = None, **options: Any) -> Result:
    """Run a program, and kill it after `timeout` seconds. Blocks. Raises ProgramError, or another OSError if it can't be started.

    check: an exit code other than 0 is an error. options: those of Popen; by default, stdin is empty and the output is captured.
    With `start_new_session`, the program's children are killed with it.
    """
    with subprocess.Popen(command, **_streams(input) | options) as process:
        try:
            output, errors = process.communicate(input, timeout)
        except subprocess.TimeoutExpired:
            raise _timed_out(command, timeout) from None
        finally:
            if process.returncode is None:
                _kill(process, options)
    return _result(command, process.returncode, output, errors, check=check)


async def run_async(command: Command, *, timeout: float | None, check: bool = True, input: bytes | None = None, **options: Any) -> Result:
    """Like `run`, on the event loop. A cancellation kills the program."""
    import asyncio  # commands that only block start faster without it

    process = await start_async(command, **_streams(input) | options)
    try:
        async with asyncio.timeout(timeout):
            output, errors = await process.communicate(input)
    except TimeoutError:
        raise _timed_out(command, timeout) from None
    finally:
        await _end(process, options)
    return _result(command, await process.wait(), output, errors, check=check)


async def start_async(command: Command, **options: Any) -> Process:
    """Start a program with the options of Popen. Raises OSError.

    When asyncio's own start is cancelled, it kills only the program, and then waits for the pipes that its children hold.
    """
    import asyncio

    start = asyncio.create_task(asyncio.create_subprocess_exec(*command, **options))
    try:
        return await asyncio.shield(start)
    except asyncio.CancelledError:
        with suppress(OSError):
            await _end(await start, options)
        raise


async def _end(process: Process, options: dict[str, Any]) -> None:
    import asyncio

    if process.returncode is None:
        _kill(process, options)
        with suppress(TimeoutError):  # a process that hangs in a mount outlives SIGKILL
            async with asyncio.timeout(REAP_SECONDS):
                await process.wait()


def _streams(input: bytes | None) -> dict[str, Any]:
    return {"stdin": subprocess.DEVNULL if input is None else subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}


def _kill(process: subprocess.Popen[Any] | Process, options: dict[str, Any]) -> None:
    with suppress(ProcessLookupError):
        if options.get("start_new_session"):
            os.killpg(process.pid, signal.SIGKILL)
        else:
            process.kill()


def _timed_out(command: Command, seconds: float | None) -> ProgramTimeout:
    reason = f"timed out after {seconds:g} s"
    return ProgramTimeout(f"{reason}: {' '.join(map(str, command))}", reason)


def _result(command: Command, code: int, output: bytes | None, errors: bytes | None, *, check: bool) -> Result:
    result = Result(code, output or b"", (errors or b"").decode(errors="replace"))
    if check and code:
        reason = (result.stderr.strip() or result.stdout.strip())[-REASON_LENGTH:] or f"exit code {code}"
        raise ProgramError(f"{' '.join(map(str, command))}: {reason}", reason)
    return result
