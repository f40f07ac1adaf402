"""One queue of shell commands for all workers."""

from __future__ import annotations

import enum
import math
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.patience import Deadline

from . import verdict
from .suite import ROOT

RESULTS = ROOT / "build/gates"
POLL_SECONDS = 0.1
CLEANUP_SECONDS = 90
"""For an interrupted job to take its labs down, before it is killed"""
DYING_SECONDS = 10
"""For a killed job to end. One that waits for a FUSE server or a device may never do so"""


@dataclass(frozen=True, slots=True)
class Job:
    """A shell command. `limit` and `expected` are in seconds."""

    name: str
    command: str
    limit: float
    expected: float = 0
    is_alone: bool = False
    passing_codes: tuple[int, ...] = (0,)

    @property
    def log(self) -> Path:
        return result_file(self.name, "log")

    @property
    def verdict(self) -> Path:
        return result_file(self.name, "verdict")


def result_file(job: str, extension: str) -> Path:
    """Return the path of a job's log or report."""
    stem = re.sub(r"\W+", "-", job)
    return RESULTS / f"{stem}.{extension}"


class State(enum.StrEnum):
    PASSED = "passed"
    FAILED = "FAILED"
    TIMED_OUT = "FAILED at its time limit"
    LEFT_OUT = "left out"


@dataclass(frozen=True, slots=True)
class Result:
    job: Job
    state: State
    seconds: float = 0

    @property
    def is_failure(self) -> bool:
        return self.state in (State.FAILED, State.TIMED_OUT)


@dataclass(frozen=True, slots=True)
class Budget:
    """Times since the epoch. No job starts after `last_start`, and those that still run at `end` are left out."""

    last_start: float = math.inf
    end: float = math.inf


UNLIMITED = Budget()


def run(
    jobs: Sequence[Job],
    workers: int,
    budget: Budget = UNLIMITED,
    on_result: Callable[[Result], None] = lambda _: None,
    has_spare_worker: Callable[[], bool] = lambda: False,
) -> list[Result]:
    """Start jobs in their order as workers become free. A single worker prints output as it comes, several when a job ends."""
    RESULTS.mkdir(parents=True, exist_ok=True)
    waiting = list(jobs)
    running: list[_Process] = []
    results: list[Result] = []
    try:
        while waiting or running:
            if time.time() >= budget.last_start:
                results += [Result(job, State.LEFT_OUT) for job in waiting]
                waiting = []
            limit = workers + 1 if has_spare_worker() else workers
            while waiting and _has_room(waiting[0], running, limit):
                running.append(_Process(waiting.pop(0), is_live=workers == 1))
            time.sleep(POLL_SECONDS)
            for process in list(running):
                if result := process.poll(budget):
                    running.remove(process)
                    results.append(result)
                    on_result(result)
    finally:
        _abort(running)
    return results


def _abort(running: Sequence[_Process]) -> None:
    """End jobs and print their output. Another Ctrl-C does not shorten the wait: their labs would stay."""
    for process in running:
        process.interrupt(State.LEFT_OUT)
    if names := ", ".join(process.job.name for process in running):
        with suppress(OSError):  # the terminal is closed, or Ctrl-C has also ended `tee`
            print(f"== interrupted; these clean up for at most {CLEANUP_SECONDS} s: {names}", flush=True)
    for process in running:
        while True:
            with suppress(KeyboardInterrupt):
                if _has_cleaned_up(process):
                    break
                time.sleep(POLL_SECONDS)


def _has_cleaned_up(process: _Process) -> bool:
    try:
        return process.poll(UNLIMITED) is not None
    except OSError:  # its output can't be printed, but is in its log
        return process.has_ended()


def _has_room(job: Job, running: Sequence[_Process], workers: int) -> bool:
    if job.is_alone or any(process.job.is_alone for process in running):
        return not running
    return len(running) < workers


class _Process:
    """A job that has started."""

    def __init__(self, job: Job, is_live: bool) -> None:
        self.job = job
        self._start = time.monotonic()
        self._deadline = Deadline(job.limit)
        self._interruption: State | None = None
        self._kill_time = math.inf
        self._is_live = is_live
        self._printed_bytes = 0
        if is_live:
            print(f"== {job.name}", flush=True)
        job.verdict.write_text("")
        variables = os.environ | {verdict.VARIABLE: str(job.verdict)}
        with job.log.open("w") as log:  # a process that a test leaves behind would keep a pipe open
            # The scheduler divides time between sessions and labs' cgroups (sched(7), "autogroup"). In one session, all
            # jobs together would get as much as a single lab.
            self._process = subprocess.Popen(
                f"exec {job.command}",
                shell=True,
                cwd=ROOT,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def poll(self, budget: Budget) -> Result | None:
        """Return the result once the job has ended, and interrupt it when its time is up."""
        if self.has_ended():
            return self._result()
        if self._is_live:
            self._print_output()
        if self._deadline.has_passed:
            self.interrupt(State.TIMED_OUT)
        elif time.time() >= budget.end - CLEANUP_SECONDS:
            self.interrupt(State.LEFT_OUT)
        return None

    def has_ended(self) -> bool:
        """Whether it has ended, or is given up. Kills it if its time to clean up is over."""
        if self._process.poll() is not None:
            return True
        if time.monotonic() >= self._kill_time:
            os.killpg(self._process.pid, signal.SIGKILL)
        if time.monotonic() >= self._kill_time + DYING_SECONDS:
            print(f"== {self.job.name}: process {self._process.pid} outlives SIGKILL, and is left behind", flush=True)
            return True
        return False

    def interrupt(self, state: State) -> None:
        """Do what Ctrl-C at its terminal would, once."""
        if self._interruption or self.has_ended():
            return
        self._interruption = state
        self._kill_time = time.monotonic() + CLEANUP_SECONDS
        os.killpg(self._process.pid, signal.SIGINT)

    def _result(self) -> Result:
        state = self._state()
        seconds = time.monotonic() - self._start
        self._print_output()
        print(f"== {self.job.name}: {state} after {seconds:.0f} s", flush=True)
        return Result(self.job, state, seconds)

    def _state(self) -> State:
        if self._interruption == State.TIMED_OUT:
            return State.TIMED_OUT
        if verdict.has_failed(self.job.verdict):
            return State.FAILED
        if self._interruption:
            return self._interruption
        has_passed = self._process.returncode in self.job.passing_codes and verdict.is_complete(self.job.verdict)
        return State.PASSED if has_passed else State.FAILED

    def _print_output(self) -> None:
        with self.job.log.open("rb") as log:
            log.seek(self._printed_bytes)
            output = log.read()
        self._printed_bytes += len(output)
        sys.stdout.write(output.decode(errors="replace"))
        sys.stdout.flush()
