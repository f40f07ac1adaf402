"""Runs Ceph's clients as its administrator, on a host that has the key. Source: ceph(8)."""

import json
import shlex
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from moorings_core.base import patience
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.progress import say
from moorings_core.clusters.lifecycle.errors import StepFailed
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.ssh import ScriptFailed

from .recipes import Command

COMMAND_SECONDS = 120
QUERY_SECONDS = 30
POLL_SECONDS = 2.0
REPORT_SECONDS = 15.0
LIMITED = """\
limited() {
  seconds=$1; shift
  timeout $seconds "$@" || { code=$?; test $code != 124 || echo "Ceph has not answered in $seconds s" >&2; return $code; }
}
"""
"""Ceph's clients wait for ever for a quorum, a manager or an OSD"""


class Delay(NamedTuple):
    """What is awaited. remaining: any measure of the work that is left."""

    reason: str
    remaining: int = 0


@dataclass(frozen=True, slots=True)
class Admin:
    """All methods raise ScriptFailed."""

    host: Host

    async def run(self, *commands: Command) -> str:
        """Run commands until one fails, and return their output."""
        lines = "".join(f"limited {COMMAND_SECONDS} {shlex.join(command)}\n" for command in commands)
        return await self.host.connection.change(LIMITED + lines)

    async def ceph(self, *words: str) -> str:
        """Run one command of `ceph`, and return its output."""
        return await self.run(("ceph", *words))

    async def query(self, *questions: str) -> list[Any]:
        """Return the JSON answer to each command of `ceph`, such as "osd dump"."""
        lines = "".join(f"limited {QUERY_SECONDS} ceph {question} --format json; echo\n" for question in questions)
        output = await self.host.connection.read(LIMITED + lines)
        try:
            return [json.loads(line) for line in output.splitlines() if line.strip()]
        except ValueError as error:
            raise ScriptFailed(f"Ceph's answer to `ceph {questions[0]}` can't be read: {error}") from error

    async def wait(self, check: Callable[[], Awaitable[Delay | None]], seconds: float, outcome: str) -> None:
        """Return once nothing is awaited. Copying can take hours, so the time counts from the last progress. Raises StepFailed."""
        deadline = patience.Deadline(seconds)
        next_report = patience.Deadline(POLL_SECONDS)
        least = None
        async for _ in Attempts(float("inf"), POLL_SECONDS):
            try:
                delay = await check()
            except ScriptFailed as error:
                delay = Delay(str(error))
            if delay is None:
                return
            if delay.remaining and (least is None or delay.remaining < least):
                least = delay.remaining
                deadline = patience.Deadline(seconds)
            if deadline.has_passed:
                advice = f"See `ceph health detail` on {self.host.name}, and repeat this command"
                raise StepFailed(f"{outcome}, because Ceph has made no progress for {seconds:g} s: {delay.reason}. {advice}")
            if next_report.has_passed:
                next_report = patience.Deadline(REPORT_SECONDS)
                say(f"  waiting for Ceph: {delay.reason}")
