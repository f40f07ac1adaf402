"""One run of `moorings cloud acceptance`, from an earlier run's leftovers to the transcript."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

from moorings_core.base import atomic_files, call_log
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.progress import say
from moorings_core.base.terminal.signals import Interruptions
from moorings_core.clusters.lifecycle import creation
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.local_files import work_directory
from moorings_core.clusters.lifecycle.session import Options
from moorings_core.ports import buckets
from moorings_core.ports.findings import Finding

from . import STEPS, cleanup, transcript, trial_file
from .transcript import CREATOR_CALLS, SERVER_CALLS, StepResult
from .trial_process import Order, results_of

NOTICE = "interrupted: the trial cluster is being deleted. If you kill this command, repeat it with --delete-only"


@dataclass(frozen=True, slots=True)
class Request:
    """The command's options. confirm: returns if the user answers a question with yes, and raises otherwise."""

    options: Options
    skipped: frozenset[str]
    transcript: Path
    deletes_only: bool
    confirm: Callable[[str], None]
    output: str

    @property
    def report(self) -> Path:
        """The archive with the logs of a trial that has failed."""
        return self.transcript.with_name(f"{self.transcript.stem}-report.tar.gz")


def run(source: ClusterFile, request: Request, interruptions: Interruptions) -> list[Finding]:
    """Return the results, of which the deletion's is the last; none in a dry run. Raises MooringsError before anything is created."""
    start = time.time()
    if source.config.machines.parameters.get(buckets.PARAMETER) is False:
        request = replace(request, skipped=request.skipped | {"recovery"})
    name = trial_file.trial_name(source.config.name)
    with work_directory(f"{name}.acceptance", is_exclusive=True) as directory:
        call_log.enable(directory / CREATOR_CALLS)
        file = trial_file.write(source, directory, request.skipped)
        cloud = CloudMachines(file, dry_run=True)
        if leftovers := cleanup.leftovers(file, cloud):
            say(f"an earlier run has left the cluster {name}, which has to be deleted before the account is checked")
            if request.options.dry_run:
                Review(dry_run=True, output=request.output).show(asyncio.run(cleanup.plan(file, leftovers[0])))
                return []
            if not request.deletes_only:
                request.confirm("Delete it? Answer no if a colleague may be running this command with the same metadata.name.")
            deletion = _delete_all(file, leftovers, request.options.timeout, interruptions)
            if deletion.is_error or request.deletes_only or interruptions.has_any():
                return [deletion]
        elif request.deletes_only:
            return [Finding(cleanup.STEP, f"this account and region have no cluster {name}")]

        file = trial_file.write(source, directory, request.skipped, cloud.provisioner.default_zones()[0])
        uid = trial_file.new_uid()
        _show_bill(file, request, uid)
        if request.options.dry_run:
            return []
        request.confirm("Create this trial cluster?")
        with interruptions.deferred(NOTICE):
            order = Order(file, request.options, uid, request.skipped, directory, request.report)
            steps = _try_and_delete(order, interruptions)
            problems = _write_transcript(request.transcript, order, start, steps)
        return [*problems, *(step.finding for step in steps)]


def _delete_all(file: ClusterFile, uids: list[str], seconds: float, interruptions: Interruptions) -> Finding:
    """Return the first failure, or else the last result."""
    with interruptions.deferred(NOTICE):
        for uid in uids:
            deletion = cleanup.delete(file, uid, seconds, interruptions)
            if deletion.is_error:
                break
    return deletion


def _show_bill(file: ClusterFile, request: Request, uid: str) -> None:
    options = request.options
    review = Review(dry_run=True, output=request.output) if options.dry_run else Review(dry_run=True, write=say)
    asyncio.run(creation.create(file, replace(options, dry_run=True), review, uid=uid))


def _try_and_delete(order: Order, interruptions: Interruptions) -> list[StepResult]:
    steps = []
    start = time.time()
    try:
        for step in results_of(order, interruptions.has_any):
            steps.append(step)
            start = time.time()
        if unfinished := STEPS[len(steps) :]:
            reason = "interrupted" if interruptions.has_any() else "its process has ended unexpectedly"
            steps.append(StepResult.ending_now(Finding.failed(unfinished[0], reason), start))
    finally:
        start = time.time()
        deletion = cleanup.delete(order.file, order.uid, order.options.timeout, interruptions)
        steps.append(StepResult.ending_now(deletion, start))
    return steps


def _write_transcript(path: Path, order: Order, start: float, steps: list[StepResult]) -> list[Finding]:
    """Return a failure instead of raising it, so that the results are still printed."""
    logs = {caller: _calls(order.directory / caller) for caller in (CREATOR_CALLS, SERVER_CALLS)}
    try:
        atomic_files.write(path, transcript.render(order.file.config.cloud.backend, start, steps, logs).encode(), 0o644)
    except OSError as error:
        return [Finding.failed("transcript", str(error))]
    say(f"transcript: {path}")
    if order.report.exists():
        say(f"logs, with names and addresses: {order.report}")
    return []


def _calls(log: Path) -> list[call_log.Call]:
    return list(dict.fromkeys(call_log.parse(log.read_text()))) if log.exists() else []
