"""What the steps and the judges of one trial share."""

import itertools
import subprocess
import threading
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from moorings_core.base import patience
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.cluster import Cluster, CommandFailed
from moorings_labs.lab import Lab
from moorings_labs.temporary import MOORINGS

from .calling import Caller
from .check_file import CheckFile
from .excuses import Excuses
from .inventory import Inventory
from .verdicts import StepRefused, Violation

COMMAND_SECONDS = 300
POLL_SECONDS = 0.2
WITH_THIS_THREAD = ("setpriv", "--pdeathsig", "KILL")
"""A command that waits for a deleted lab would outlive a killed search. Source: setpriv(1)"""


@dataclass(slots=True)
class Stage:
    """A lab under trial."""

    cluster: Cluster
    lab: Lab
    inventory: Inventory = field(default_factory=Inventory)
    excuses: Excuses = field(default_factory=Excuses)
    acknowledged: dict[str, list[int]] = field(default_factory=dict)
    """the records that the canaries have synced, by claim"""
    is_over: threading.Event = field(default_factory=threading.Event)
    """set when the trial ends: steps then heal at once"""
    numbers: Iterator[int] = field(default_factory=itertools.count)
    checks: CheckFile = field(default_factory=CheckFile)
    caller: Caller = field(init=False)
    config: ClusterConfig = field(init=False)
    """the cluster's at the start. On bare hosts it is not the lab's"""

    def __post_init__(self) -> None:
        self.caller = Caller(self.cluster, self.lab, self.checks.histories)
        self.config = self.lab.distribution.settings()

    def moorings(self, *words: str) -> str:
        """Run an operation's command, and return its output. Raises CommandFailed, StepRefused once the trial is over, Violation."""
        return self._run([*MOORINGS, *words, "--name", self.cluster.name], words)

    def kubectl(self, *words: str) -> str:
        """As `moorings`."""
        return self._run([*self.cluster.kubectl_command(), *words], words)

    def _run(self, command: Sequence[str], words: Sequence[str]) -> str:
        deadline = patience.Deadline(COMMAND_SECONDS)
        pipe = subprocess.PIPE
        with subprocess.Popen([*WITH_THIS_THREAD, *command], stdin=subprocess.DEVNULL, stdout=pipe, stderr=pipe, text=True) as process:
            while not self.is_over.is_set() and not deadline.has_passed:
                with suppress(subprocess.TimeoutExpired):
                    output, errors = process.communicate(timeout=POLL_SECONDS)
                    if process.returncode:
                        raise CommandFailed(subprocess.CompletedProcess(words, process.returncode, output, errors))
                    return output
            process.kill()
            output, errors = process.communicate()
        if self.is_over.is_set():
            raise StepRefused("the trial has ended")
        raise Violation("operations end", f"`{' '.join(words)}` still runs after {COMMAND_SECONDS} s\n{output[-1000:]}{errors[-1000:]}")
