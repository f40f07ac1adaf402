"""Leads one swap through its phases. A phase is stored before its step runs, so any server can go on from the status alone."""

import asyncio
import json
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from moorings_core.base.limits import MAX_SWAP_CHOICE_BYTES
from moorings_core.base.log import get_logger
from moorings_core.base.supervise import in_own_task, until
from moorings_core.base.tasks import in_background
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CONFIG_MAPS, NODES
from moorings_core.config import cidr_checks
from moorings_core.config.backend_calls import call_backend
from moorings_core.config.cluster_file import parse
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.validation import added_errors
from moorings_core.config.yaml_reader import parse_document
from moorings_core.kubernetes.api import version_skew
from moorings_core.kubernetes.api.config_passwords import write_passwords
from moorings_core.ports.errors import ApiError, MooringsError, NotFound, first_cause, reason_of
from moorings_core.ports.simulation import REAL_NODES

from . import health, passwords, stored_file
from .backend_swap import CANCELLED, STEP_FAILED, TIMED_OUT, Phase, Status, SwapFailed, section_of, target_of
from .choice import RANGES, SETTINGS, Choice, Section
from .cloud import announcements
from .directives import annotation
from .forecast import forecast
from .node_loop import cancel_tasks
from .outside import verification as outside
from .record import SwapRecord, time_in
from .run import MAX_NOTES, SwapRun
from .shown_plan import ShownPlan
from .steps import CLEANUP_SECONDS, ServerSteps, Steps

log = get_logger(__name__)
RETRY_SECONDS = 0.2
MAX_MESSAGE = 4000
DATA_PORTS = ("storage", "store")
"""These stop if workloads are unhealthy. To copy all data back would pause them again, perhaps for a fault of their own"""
BASELINES = {health.BASELINE, outside.BASELINE, announcements.BASELINE}
"""The large parts of the state, which a swap that has ended does not keep"""
Step = Callable[[SwapRun], Coroutine[None, None, None]]


class Transition(NamedTuple):
    """A phase's step, and the phases that follow it."""

    step: Step
    success: Phase
    failure: Phase


class Failure(NamedTuple):
    """Why a step has not succeeded."""

    reason: str
    message: str


class SwapLeader:
    """Runs a swap from its stored phase to its end. `cancelled` is set when the object is being deleted."""

    def __init__(self, record: SwapRecord, steps: Steps, events: EventRecorder, cancelled: asyncio.Event) -> None:
        self._record = record
        self._client = record.client
        self._steps = steps
        self._events = events
        self._cancelled = cancelled
        self._section = section_of(record.spec)
        self._timeout = record.spec.get("timeoutSeconds", steps.timeout)

    def _transition(self, phase: Phase) -> Transition:
        steps = self._steps
        record = self._record
        return {
            Phase.CHECKING: Transition(self._check, Phase.COMPLETED if record.spec.get("dryRun") else Phase.PREPARING, Phase.REFUSED),
            Phase.PREPARING: Transition(steps.prepare, Phase.SWITCHING, Phase.ROLLING_BACK),
            Phase.SWITCHING: Transition(steps.switch, Phase.VERIFYING, Phase.ROLLING_BACK),
            Phase.VERIFYING: Transition(self._verify, Phase.RETIRING, Phase.ROLLING_BACK),
            Phase.RETIRING: Transition(self._retire, Phase.COMPLETED, Phase.FAILED),
            Phase.ROLLING_BACK: Transition(steps.roll_back, Phase.ROLLED_BACK, Phase.FAILED),
        }[phase]

    async def _check(self, run: SwapRun) -> None:
        await version_skew.require_supported(self._client)
        expected = await forecast(self._client, run.spec, run.source, run.target)
        run.losses.clear()  # the step may be repeated
        await run.give_up(*expected.losses)
        if expected.notes:
            await run.note(*expected.notes)
        _require_possible(run, expected.refusals)
        await self._steps.check(run)
        _require_possible(run)
        if shown := ShownPlan.of(run.spec):
            shown.require_losses(run.losses)
        await health.record_health(run, run.losses)
        await outside.record_entrances(run)

    async def _verify(self, run: SwapRun) -> None:
        await self._steps.verify(run)
        await outside.confirm_entrances(run)
        if self._section.port not in DATA_PORTS:
            await health.await_probes(run)
            target = "the new ranges" if self._section.port == RANGES else run.target.backend
            await health.confirm_health(run, f"the switch to {target}")

    async def _retire(self, run: SwapRun) -> None:
        await self._steps.retire(run)
        await outside.confirm_entrances(run)
        await self._steps.confirm(run)

    async def lead(self) -> None:
        """Return when the swap has ended. Raises ApiError if its status can't be written."""
        if self._record.phase is Phase.PENDING:
            await self._begin()
        if self._record.phase.is_final:
            return
        nodes = Informer(self._client, NODES, labels=REAL_NODES)
        async with in_background(nodes.run()):
            await nodes.synced()
            run = SwapRun(self._record, await self._choice("source"), await self._choice("target"), nodes, self._timeout)
            self._steps = self._steps.between(run.source, run.target)
            while not self._record.phase.is_final:
                await self._advance(run)

    async def _begin(self) -> None:
        """Fix source and target. That happens only now, so that a queued swap builds on those before it."""
        name = self._record.name
        section = self._section
        secret = await read_passwords(self._client)
        try:
            config_map = await self._client.get(CONFIG_MAPS, NAME, NAMESPACE)
            text = (config_map.get("data") or {}).get(FILE, "")
            stored = section.read(text)
            in_use = self._steps.in_use(config_map) if isinstance(self._steps, ServerSteps) else stored
            if shown := ShownPlan.of(self._record.spec):
                shown.require_source([section.split_passwords(choice)[0] for choice in (in_use, stored)])
            source = section.with_passwords(in_use, secret)
            target = target_of(self._record.spec, section.split_passwords(source)[0])
            kept = {} if self._record.spec.get("replace") else section.split_passwords(source)[1]
            target = section.with_passwords(target, kept | passwords.of_side(name, "target", secret))
            text = section.write(text, source)
            validation = call_backend(target.backend, partial(self._validated, text, target))
            validated = await until(self._cancelled, validation)
        except Exception as error:  # validation calls backends of any package, and a swap that can't begin would block its queue
            if isinstance(error, ApiError) and not isinstance(error, NotFound):
                raise
            await self._enter(Phase.REFUSED, {"reason": STEP_FAILED, "message": reason_of(error)[:MAX_MESSAGE]})
            return
        if validated is None:
            await self._enter(Phase.REFUSED, {"reason": CANCELLED, "message": "the swap was cancelled"})
            return
        target, warnings = validated
        source, of_source = section.split_passwords(source)
        target, of_target = section.split_passwords(target)
        if of_source or of_target:
            await write_passwords(self._client, passwords.keyed(name, "source", of_source) | passwords.keyed(name, "target", of_target))
        status = Status(startTime=time_in(0), deadline=time_in(self._timeout), source=source.to_json(), target=target.to_json())
        if warnings:
            status["notes"] = warnings[:MAX_NOTES]
        if stored != in_use:
            status["state"] = {"stored": section.split_passwords(stored)[0].to_json()}
        await self._enter(Phase.CHECKING, status)

    def _validated(self, text: str, target: Choice) -> tuple[Choice, list[str]]:
        target = checked_target(self._section, text, target)
        return target, new_warnings(self._section, text, target)

    async def _choice(self, side: passwords.Side) -> Choice:
        own = passwords.of_side(self._record.name, side, await read_passwords(self._client))
        return self._section.with_passwords(Choice.from_json(self._record.status[side]), own)

    async def _advance(self, run: SwapRun) -> None:
        phase = self._record.phase
        transition = self._transition(phase)
        is_committed = transition.failure is Phase.FAILED or self._steps.is_irreversible(run)
        if is_committed:
            await run.extend(max(self._timeout, CLEANUP_SECONDS))
        failure = await self._attempt(transition.step, run, asyncio.Event() if is_committed else self._cancelled)
        if failure is None:
            await self._enter(transition.success, {})
        elif transition.failure is Phase.FAILED or (is_committed and self._steps.is_irreversible(run)):
            context = (
                f"{self._record.status['message']}; the rollback"
                if phase is Phase.ROLLING_BACK
                else "the new configuration stays, but the swap"
            )
            await self._enter(Phase.FAILED, {"reason": failure.reason, "message": f"{context} did not finish: {failure.message}"})
        elif not self._steps.is_irreversible(run):
            await self._enter(transition.failure, {"reason": failure.reason, "message": failure.message})

    async def _attempt(self, step: Step, run: SwapRun, cancelled: asyncio.Event) -> Failure | None:
        """Run a step until it ends, the deadline passes or the swap is cancelled. The step may move the deadline."""
        working = asyncio.create_task(_outcome(step, run))
        cancelling = asyncio.create_task(cancelled.wait())
        try:
            while not working.done():
                if cancelled.is_set():
                    return Failure(CANCELLED, "the swap was cancelled")
                if self._record.seconds_left <= 0:
                    awaited = self._record.status.get("waitingFor") or f"the end of {self._record.phase}"
                    return Failure(TIMED_OUT, f"timed out waiting for {awaited}")
                await asyncio.wait((working, cancelling), timeout=self._record.seconds_left, return_when=asyncio.FIRST_COMPLETED)
            return working.result()
        finally:
            await cancel_tasks([working, cancelling])

    async def _enter(self, phase: Phase, changes: Status) -> None:
        if phase.is_final:
            with suppress(NotFound):
                await stored_file.annotate(self._client, {annotation(self._section.port): None})
            changes = changes | {"completionTime": time_in(0)}
            if BASELINES & (state := self._record.status.get("state", {})).keys():
                changes["state"] = {name: value for name, value in state.items() if name not in BASELINES}
        await self._record.write(changes | {"phase": phase.value, "waitingFor": ""})
        message = self._record.status.get("message", "")
        log.info("swap", name=self._record.name, phase=phase.value, problem=message)
        if not self._record.spec.get("dryRun"):
            self._events.event(self._record.object, "Warning" if message else "Normal", phase.value, message or f"Swap of {self._section}")


def _require_possible(run: SwapRun, refusals: Sequence[str] = ()) -> None:
    if obstacles := [*refusals, *(loss.refusal for loss in run.losses if not loss.is_allowed(run.waivers))]:
        raise SwapFailed("\n".join(obstacles))


async def _outcome(step: Step, run: SwapRun) -> Failure | None:
    while True:
        try:
            await in_own_task(step(run))
            return None
        except Exception as error:  # steps call backends of any package, and no error may leave a swap half done
            cause = first_cause(error)
            if not isinstance(cause, MooringsError):
                log.exception("a step of a swap failed", name=run.name)
            if not (isinstance(cause, ApiError) and (cause.code in (409, 429) or cause.code >= 500)):
                return Failure(STEP_FAILED, reason_of(cause)[:MAX_MESSAGE])
            log.warning("a step of a swap failed, retrying", name=run.name, error=str(cause))
        await asyncio.sleep(RETRY_SECONDS)


def checked_target(section: Section, text: str, target: Choice) -> Choice:
    """Return the target as the cluster file will have it. Blocks. Raises SwapFailed, ConfigError.

    The check that all ports share: the cluster file with the target has no error that it lacks today.
    """
    if len(json.dumps(target.to_json())) > MAX_SWAP_CHOICE_BYTES:
        raise SwapFailed(f"parameters and settings of {section} may have at most {MAX_SWAP_CHOICE_BYTES} bytes")
    if section.port == RANGES and (target.parameters or target.backend != RANGES):
        raise SwapFailed("ranges have neither a backend nor parameters: give podCIDRs and CIDRs in spec.settings")
    allowed = SETTINGS.get(section.port, ())
    if unknown := sorted(target.settings.keys() - set(allowed)):
        raise SwapFailed(f"a swap can't change {section}.{unknown[0]}; its settings are: {', '.join(allowed) or 'none'}")
    changed = section.write(text, target)
    if errors := {f"{error.path}: {error.expected}" for error in added_errors(text, changed)}:
        raise SwapFailed("; ".join(sorted(errors)))
    return section.read(changed)


def new_warnings(section: Section, text: str, target: Choice) -> list[str]:
    """Return the warnings about address ranges that the target adds. Blocks. Raises ConfigError."""
    return sorted(_warnings(section.write(text, target)) - _warnings(text))


def _warnings(text: str) -> set[str]:
    config = parse(parse_document(text, "cluster.yaml"))  # the source may no longer be installed
    return {f"warning: {problem.path}: {problem.text}" for problem in cidr_checks.check(config, nodes=1).warnings}
