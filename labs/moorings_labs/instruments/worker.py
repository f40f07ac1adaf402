"""An instrument's process, from both sides. It is sent a plan and then commands, and answers each with a report.

It ends by itself, and cleans up, once its owner is gone, however that has ended.
"""

import os
import signal
import subprocess
import sys
import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from multiprocessing.connection import Connection, Pipe
from pathlib import Path
from typing import Generic, TypeVar, cast

from moorings_core.ports.errors import reason_of

from .errors import InstrumentError

Plan = TypeVar("Plan")
Report = TypeVar("Report")
REPORT = "report"
STOP = "stop"
ANSWER_SECONDS = 60.0
EXIT_SECONDS = 5.0
NICE = -10
"""Ahead of what it measures"""


class Worker(Generic[Report]):
    """The owner's side. After one error, every later call raises it again."""

    def __init__(self, title: str, module: str, plan: object, extra_seconds: float = 0.0) -> None:
        """Start a module, and return once it is at work. extra_seconds: how long it may wait on purpose. Raises InstrumentError."""
        self._title = title
        self._seconds = ANSWER_SECONDS + extra_seconds
        self._lock = threading.Lock()
        self._error: InstrumentError | None = None
        self._last_report: Report | None = None
        self._connection, other_end = Pipe()
        with other_end:
            command = [sys.executable, "-P", "-m", module, str(os.getpid())]
            # In its own session, so that Ctrl-C reaches only the owner, which then asks for the last report.
            self._process = subprocess.Popen(command, stdin=other_end.fileno(), stdout=subprocess.DEVNULL, start_new_session=True)
        self._close = weakref.finalize(self, _end, self._process, self._connection)
        self.pid = self._process.pid
        self._sequence = 0
        try:
            self._ask(plan)
        except BaseException:
            self._close()
            raise

    def report(self) -> Report:
        """Return the state as of now, or the last one after `stop`. Raises InstrumentError."""
        with self._lock:
            return self._last_report or self._ask(REPORT)

    def stop(self) -> Report:
        """End the process and return its last report. Raises InstrumentError."""
        with self._lock:
            try:
                self._last_report = self._last_report or self._ask(STOP)
            finally:
                self._close()
            return self._last_report

    def _ask(self, message: object) -> Report:
        if self._error is None:
            answer = self._exchange(message)
            if not isinstance(answer, InstrumentError):
                return cast("Report", answer)
            self._error = type(answer)(f"{self._title}: {answer}")
            self._close()
        raise self._error

    def _exchange(self, message: object) -> object:
        """Messages are numbered because Ctrl-C may have left the answer to an earlier one unread."""
        self._sequence += 1
        with suppress(OSError):  # if it has ended, its reason is still to be read
            self._connection.send((self._sequence, message))
        try:
            while self._connection.poll(self._seconds):
                sequence, answer = self._connection.recv()
                if sequence == self._sequence or isinstance(answer, InstrumentError):
                    return answer
        except (EOFError, OSError):
            self._close()
            return InstrumentError(f"its process has died (exit code {self._process.returncode}), so there is no result")
        return InstrumentError(f"its process has not answered for {self._seconds:g} s, so there is no result")


def _end(process: subprocess.Popen[bytes], connection: Connection) -> None:
    connection.close()
    try:
        process.wait(EXIT_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


class Owner:
    """The worker's side."""

    def __init__(self) -> None:
        self._connection = Connection(os.dup(sys.stdin.fileno()))
        self._pid = int(sys.argv[1])
        self._sequence = 0

    def fileno(self) -> int:
        """Return what to wait on for a command."""
        return self._connection.fileno()

    def receive(self, timeout: float = 0.0) -> object:
        """Return the next message, None without one. Raises EOFError once the owner is gone."""
        if os.getppid() != self._pid:  # a forked child of the owner may keep the connection open
            raise EOFError
        if not self._connection.poll(timeout):
            return None
        self._sequence, message = self._connection.recv()
        return message

    def answer(self, report: object) -> None:
        """Answer the last message."""
        with suppress(ConnectionError):
            self._connection.send((self._sequence, report))


def serve(work: Callable[[Plan, Owner], object]) -> None:
    """Be a worker. `work` answers the plan once it has begun, and each REPORT; it returns the answer to STOP."""
    signal.signal(signal.SIGTERM, lambda number, frame: sys.exit(128 + number))
    with suppress(OSError):
        os.setpriority(os.PRIO_PROCESS, 0, NICE)
        Path("/proc/self/autogroup").write_text(str(NICE))  # between sessions only this one counts: sched(7)
    owner = Owner()
    try:
        owner.answer(work(cast("Plan", owner.receive(ANSWER_SECONDS)), owner))
    except Exception as error:
        owner.answer(error if isinstance(error, InstrumentError) else InstrumentError(reason_of(error)))
