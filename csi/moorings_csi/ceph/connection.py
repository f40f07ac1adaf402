"""Runs Ceph's clients as one user, and turns their failures into errors that name the cause.

Ceph's Python bindings are distribution packages, which a virtual environment does not see; and a client in its own process can be ended.
The key is in a configuration file that exists only in memory, never in an argument or a variable. Source: ceph(8), rbd(8), rados(8).
"""

import errno
import json
import os
import re
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from moorings_core.base import programs
from moorings_core.kernel.anonymous_files import anonymous_file
from moorings_core.kernel.open_file_limit import with_initial_limit
from moorings_csi.errors import FailedPrecondition, PoolFull, StorageError, Unavailable

CONNECT_SECONDS = 10
ANSWER_SECONDS = 15
COMMAND_SECONDS = 45.0
CONFIGURATION = """\
[global]
mon host = {monitors}
key = {key}
keyring = /dev/null
log file =
admin socket =
client mount timeout = {connect}
rados mon op timeout = {answer}
rados osd op timeout = {answer}
rbd default clone format = 2
rbd move parent to trash on remove = true
"""
ERRNO = re.compile(r"\((\d{1,3})\) [A-Z]|Error (E[A-Z]+):|\[errno (\d+)\]")
NO_MONITOR = (
    "authenticate timed out",
    "failed to fetch mon config",
    "couldn't connect to",
    "connecting to the cluster",
    "unable to parse addrs",
)
LOG_LINE = re.compile(r"\d{4}-\d\d-\d\dT")


class Refused(Unavailable):
    """Ceph has answered with an errno; callers that expect one look at it."""

    def __init__(self, text: str, number: int) -> None:
        super().__init__(text)
        self.errno = number


@dataclass(frozen=True, slots=True)
class Ceph:
    """A cluster and a user of it."""

    monitors: Sequence[str]
    user: str
    key: str = field(repr=False)

    @property
    def is_msgr2(self) -> bool:
        """Whether the kernel has to speak msgr2, which it does only when told: the monitors' ports are not those of msgr1."""
        return all(re.search(r":\d+$", monitor) and not monitor.endswith(":6789") for monitor in self.monitors)

    def run(self, program: str, *arguments: str, accept: Sequence[int] = (), seconds: float | None = COMMAND_SECONDS) -> str | None:
        """Return the output of a client, None if it ends with an errno in `accept`. seconds None: it may take as long as Ceph answers.

        Raises StorageError.
        """
        try:
            return self._execute(lambda file: [program, "-c", file, "--id", self.user, *arguments], seconds, ANSWER_SECONDS)
        except Refused as refusal:
            if refusal.errno in accept:
                return None
            if refusal.errno == errno.ETIMEDOUT and program != "ceph":
                raise self.why_silent() from refusal
            raise

    def query(self, program: str, *arguments: str, accept: Sequence[int] = ()) -> Any:
        """Return the answer of a client as JSON; otherwise as `run`."""
        output = self.run(program, *arguments, "--format", "json", accept=accept)
        return None if output is None else json.loads(output)

    def start_daemon(self, command: Callable[[str], Sequence[str]]) -> None:
        """Run a program that detaches once it serves. Its I/O waits as long as Ceph is away. command: takes the configuration file."""
        try:
            self._execute(command, COMMAND_SECONDS, 0)
        except Refused as refusal:
            if refusal.errno == errno.ETIMEDOUT:
                raise self.why_silent() from refusal
            raise

    def _execute(self, command: Callable[[str], Sequence[str]], seconds: float | None, answer: int) -> str:
        text = CONFIGURATION.format(monitors=",".join(self.monitors), key=self.key, connect=CONNECT_SECONDS, answer=answer)
        # Files, not pipes: a daemon would hold those open.
        with anonymous_file("ceph.conf", text.encode()) as file, tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
            name, *arguments = command(file)
            program = programs.find(name)
            if program is None:
                raise FailedPrecondition(f"{name} is not installed on this node")
            descriptors = [int(os.path.basename(file))]
            words = with_initial_limit([program, *arguments])
            options: dict[str, Any] = {"stdout": output, "stderr": errors, "pass_fds": descriptors, "start_new_session": True}
            try:
                code = programs.run(words, timeout=seconds, check=False, **options).returncode
            except programs.ProgramTimeout:
                code = None
            output.seek(0)
            errors.seek(0)
            if code == 0:
                return output.read().decode(errors="replace")
            raise self._failure(name, code, errors.read().decode(errors="replace").replace(self.key, "(key)"))

    def _failure(self, program: str, code: int | None, text: str) -> StorageError:
        if "handle_auth_bad_method" in text or "RADOS permission" in text:
            return FailedPrecondition(f"Ceph does not accept the key of client.{self.user}: correct userKey in the Secret of the class")
        if any(words in text for words in NO_MONITOR):
            return Unavailable(f"no monitor of Ceph answers at {', '.join(self.monitors)}")
        if code is None:
            return Refused(f"{program}: Ceph has not answered in time", errno.ETIMEDOUT)
        lines = [line for line in text.splitlines() if line.strip()]
        words = "; ".join([line for line in lines if not LOG_LINE.match(line)][-3:] or lines[-1:])
        number = _errno(words) or (code if program in ("rbd", "ceph") and code > 1 else 0)
        if number in (errno.EPERM, errno.EACCES):
            return FailedPrecondition(f"client.{self.user} lacks a capability in Ceph: {words}")
        if number in (errno.ENOSPC, errno.EDQUOT):
            return PoolFull(f"Ceph is full: {words}")
        if "error opening pool" in words and number == errno.ENOENT:
            return FailedPrecondition(f"Ceph has no such pool: {words}")
        return Refused(words or f"{program} ended with exit code {code}", number)

    def why_silent(self) -> StorageError:
        """Return why a request got no answer. Ceph holds back writes to a full pool instead of refusing them.

        Raises StorageError if the monitors don't answer either, or refuse the key.
        """
        full = [pool["pool_name"] for pool in self.query("ceph", "osd", "pool", "ls", "detail") if "full" in pool["flags_names"].split(",")]
        if full:
            return PoolFull(f"Ceph refuses writes, because these pools are full: {', '.join(full)}")
        checks = self.query("ceph", "health")["checks"].values()
        health = "; ".join(check["summary"]["message"] for check in checks)
        return Unavailable(f"Ceph's monitors answer, but its OSDs or MDS don't: {health or 'it reports no problem yet'}")


def _errno(text: str) -> int:
    """Return the last errno that a client has printed, 0 for none. Ceph's messages are not localized."""
    matches = ERRNO.findall(text)
    if not matches:
        return 0
    number, symbol, of_python = matches[-1]
    return int(number or of_python or getattr(errno, symbol, 0))
