"""Runs a trial's steps in a child process.

A cancelled task leaves its threads running, which would create resources behind the cleanup. A killed process leaves none.
"""

import asyncio
import multiprocessing
import os
import signal
import tempfile
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path

from moorings_core.base.terminal.finding_output import PROGRESS
from moorings_core.base.terminal.progress import say
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.session import Options
from moorings_core.clusters.report import collection
from moorings_core.ports.errors import MooringsError, reason_of
from moorings_core.ports.findings import Finding, finding_of

from . import STEPS
from .steps import Trial
from .transcript import SERVER_CALLS, StepResult

POLL_SECONDS = 0.1


@dataclass(frozen=True, slots=True)
class Order:
    """What to try. directory: for temporary files. report: where the logs go at the first failure."""

    file: ClusterFile
    options: Options
    uid: str
    skipped: frozenset[str]
    directory: Path
    report: Path


def results_of(order: Order, is_interrupted: Callable[[], bool]) -> Iterator[StepResult]:
    """Yield the result of each step that ends. The process is gone when this returns."""
    context = multiprocessing.get_context("spawn")
    receiver, sender = context.Pipe(duplex=False)
    process = context.Process(target=_main, args=(order, sender))
    with sender:
        process.start()
    assert process.pid
    try:
        with receiver, suppress(EOFError):
            while not is_interrupted():
                if receiver.poll(POLL_SECONDS):
                    yield receiver.recv()
    finally:
        process.kill()
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.join()


def _main(order: Order, sender: Connection) -> None:
    os.setsid()  # the terminal's signals are for the parent
    threading.Thread(target=_end_with_parent, daemon=True).start()
    tempfile.tempdir = str(order.directory)
    asyncio.run(_run_steps(order, sender))


def _end_with_parent() -> None:
    parent = multiprocessing.parent_process()
    assert parent
    parent.join()
    os.killpg(0, signal.SIGKILL)


async def _run_steps(order: Order, sender: Connection) -> None:
    trial = Trial(order.file, order.options, order.uid, order.directory / SERVER_CALLS)
    has_cluster = True
    for name in STEPS:
        start = time.time()
        if name in order.skipped:
            finding = Finding.skipped(name, "by --skip or the file")
        elif not has_cluster:
            finding = Finding.skipped(name, "there is no cluster")
        else:
            finding = await _attempt(name, trial.steps()[name]())
            await trial.fetch_calls()
        sender.send(StepResult.ending_now(finding, start))
        if finding.is_error and name == "create":
            has_cluster = False
        if finding.is_error and not order.report.exists():
            await _write_report(order)
    await trial.disconnect()


async def _attempt(name: str, step: Awaitable[str]) -> Finding:
    say(f"== {name}")
    try:
        finding = await finding_of(name, step)
    except Exception as error:  # a real account may do what no double does
        finding = Finding.failed(name, reason_of(error))
    say(*PROGRESS.lines([finding]))
    return finding


async def _write_report(order: Order) -> None:
    """The machines and their logs are about to be deleted."""
    try:
        report = await collection.of_machines(order.file)
        report.write(order.report)
    except (MooringsError, OSError) as error:
        say(f"warning: the cluster's logs could not be saved: {error}")
