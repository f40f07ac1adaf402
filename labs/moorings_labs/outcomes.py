"""This module runs a test's commands and reports their results, so that a failure can't pass for a success."""

import os
import re
import subprocess
import warnings
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base import patience
from moorings_core.ports.errors import MooringsError

from .machine_side import MACHINE, is_inside

Done = subprocess.CompletedProcess[str]
SPARE_SECONDS = 10
NOT_FOUND_CODE = 127
"""Of a shell, `env` or `timeout` that does not find its program. Source: POSIX, Shell Command Language, 2.8.2"""
KUBECTL_REFUSAL = re.compile(
    r"^(Error from server|error: (unable to upgrade connection|cannot exec|.*executable file .*not found)).*", re.MULTILINE
)
"""What `kubectl exec` prints if it does not reach the container or find the program"""
MOORINGS_REFUSAL = re.compile(r"^moorings: .*", re.MULTILINE)


class LabWarning(UserWarning):
    """A warning that a test may not test what it intends, for example because a command never started."""


class Outcome(subprocess.CompletedProcess[str]):
    """A finished command. It is true if its exit code is 0."""

    def __bool__(self) -> bool:
        return self.returncode == 0


class CommandTimeout(subprocess.TimeoutExpired, MooringsError):
    """A command was killed at its time limit."""

    def __str__(self) -> str:
        streams = (self.stdout, self.stderr)
        output = "".join(stream.decode(errors="replace") if isinstance(stream, bytes) else stream or "" for stream in streams)
        return f"{' '.join(map(str, self.cmd))}: killed after {self.timeout:g}s; the argument `timeout` sets this limit\n{output}"


class CommandFailed(MooringsError):
    """A command exited with a code other than 0. The message has the command and its output."""

    def __init__(self, done: Done) -> None:
        super().__init__(f"{' '.join(map(str, done.args))}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
        self.done = done
        """The finished process, with its exit code and output."""


def run(command: list[str], *, stdin: str = "", check: bool = True, timeout: float = 60, env: dict[str, str] | None = None) -> Done:
    """Run a command and return it with its output; it is true if it succeeded. Raises CommandTimeout, and CommandFailed with check."""
    return run_with(inherited_environment() | (env or {}), command, stdin=stdin, check=check, timeout=timeout)


def inherited_environment() -> dict[str, str]:
    """Return the variables that a command gets, including those that another thread's `lab.inside` has hidden."""
    hidden = {} if is_inside() else MACHINE.variables
    return {**hidden, **os.environ}


def run_with(environment: dict[str, str], command: list[str], *, stdin: str = "", check: bool, timeout: float) -> Done:
    """Like `run`, with exactly these variables."""
    try:
        done = patience.run(command, timeout, stdin, env=environment)
    except subprocess.TimeoutExpired as error:
        raise CommandTimeout(command, timeout, error.stdout, error.stderr) from None
    if check and done.returncode != 0:
        raise CommandFailed(done)
    return Outcome(done.args, done.returncode, done.stdout, done.stderr)


def refused(words: Sequence[str], error: MooringsError | OSError) -> Done:
    """Return the outcome that a command of moorings would have had with this error."""
    return Done(list(words), error.exit_code if isinstance(error, MooringsError) else 1, "", f"moorings: {error}\n")


def warn_unless_started(method: str, done: subprocess.CompletedProcess[str], refusal: re.Pattern[str] | None) -> None:
    """Keep a command that never ran from passing for a blocked request. refusal: the errors of the program that should have started it."""
    if done.returncode == NOT_FOUND_CODE:
        cause = done.stderr.strip().rpartition("\n")[2] or f"exit code {NOT_FOUND_CODE}"
    elif done.returncode and refusal and (match := refusal.search(done.stderr)):
        cause = match[0]
    else:
        return
    warnings.warn(f"lab.{method} did not start its command: {cause}", LabWarning, stacklevel=4)


def kubectl_seconds(words: Sequence[str]) -> float:
    """Return the time that kubectl needs to reach its own --timeout and report it; 0 without that flag."""
    from moorings_core.base.values import durations

    own_words = words[: words.index("--")] if "--" in words else words
    for value in reversed(re.findall(r"(?:^| )--timeout[= ](\S+)", " ".join(map(str, own_words)))):
        with suppress(ValueError):  # kubectl reports it
            return durations.parse_duration(value) + SPARE_SECONDS
    return 0
