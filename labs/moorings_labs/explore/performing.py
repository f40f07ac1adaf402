"""Takes one step in a thread of its own, and tells how that went."""

from __future__ import annotations

import inspect
import math
import threading
import time
from collections.abc import Sequence
from contextlib import contextmanager
from typing import Any

from moorings_core.ports.errors import MooringsError
from moorings_labs import journal
from moorings_labs.endpoints import Endpoint
from moorings_labs.faults import listing
from moorings_labs.faults.records import FaultRecord
from moorings_labs.machine_side import runs_on_machine

from . import inventory, leaders
from .check_file import Declaration
from .excuses import Effect, effect_of
from .operations import OPERATIONS
from .repeating import MISTAKES, describe
from .stage import Stage
from .steps import LEADER, Step
from .verdicts import BadSearch, StepRefused, Violation

_excuses_lock = threading.Lock()


class Performance:
    """A step that waits for its time, acts, and heals. The times are in seconds since the epoch; `started` is 0 until then."""

    def __init__(self, stage: Stage, step: Step, declaration: Declaration | None) -> None:
        """declaration: that of the user's own step."""
        self.step = step
        self.started = 0.0
        self.ended = math.inf
        self.refusal = ""
        """why it was not taken"""
        self.failure = ""
        """the error of an operation, which another step may explain"""
        self.has_missed = False
        """whether it is a network fault that has hit no packet of an application or canary"""
        self.is_fault = False
        self.has_reached = False
        """whether it is a fault that has hit a pod of the application, or the node or traffic of one"""
        self.verdict: Violation | BadSearch | None = None
        """what ends the trial"""
        self._stage = stage
        self._declaration = declaration
        self.thread = threading.Thread(target=self._run, name=f"step {step}", daemon=True)
        self.thread.start()

    @property
    def is_void(self) -> bool:
        """Whether it was refused before it could change anything. An operation may give up halfway, as a drain does."""
        return bool(self.refusal) and self.step.kind not in OPERATIONS

    def overlaps(self, other: Performance) -> bool:
        """Whether both were under way at one time."""
        return self.started <= other.ended and other.started <= self.ended

    @runs_on_machine
    def _run(self) -> None:
        stage = self._stage
        if stage.is_over.wait(self.step.at):
            self.refusal = "the trial has ended"
            return
        self.started = time.time()
        with _excuses_lock:
            stage.excuses.add(self._effect(), self.started)
        journal.append(stage.lab.layout, "step", str(self.step))
        try:
            self._act()
        except (Violation, BadSearch) as verdict:
            self.verdict = verdict
        except StepRefused as error:
            self.refusal = str(error)
        except MISTAKES as error:
            self.verdict = BadSearch(f"the step `{self.step}` has a mistake: {describe(error)}")
        except BaseException as error:  # the user's step may raise anything, such as pytest's outcomes
            self.failure = describe(error)
        self.ended = time.time()
        if problem := self.refusal or self.failure:
            journal.append(stage.lab.layout, "step", f"{self.step}: {problem}")

    def _effect(self) -> Effect:
        if self._declaration and self._declaration.is_harmless:
            return Effect.NONE
        return effect_of(self.step, self._stage.inventory)

    def _act(self) -> None:
        if self._declaration:
            self._act_as_declared(self._declaration)
        elif self.step.kind in OPERATIONS:
            OPERATIONS[self.step.kind](self._stage, self.step)
        else:
            self._inject()

    def _act_as_declared(self, declaration: Declaration) -> None:
        if not inspect.isgeneratorfunction(declaration.function):
            declaration.function(self._stage.cluster)
            return
        with contextmanager(declaration.function)(self._stage.cluster):
            self._stage.is_over.wait(self.step.duration)

    def _inject(self) -> None:
        options: dict[str, Any] = dict(self.step.options)
        if options.get("replica") == LEADER:
            options["replica"] = leaders.ask(self._stage, self.step.target)
        own_pods = inventory.application_pods(self._stage.lab)
        try:
            fault = self._stage.cluster.fault(self.step.kind, self.step.target, **options)
        except MooringsError as error:
            raise StepRefused(describe(error)) from None
        self.is_fault = True
        self._stage.is_over.wait(self.step.duration)
        healing = time.time()
        try:
            fault.heal()
        except MooringsError as error:
            raise Violation("workloads recover", f"`{self.step}` does not heal: {error}", since=healing) from None
        record = fault.record
        self.has_missed = bool(listing.doubt(record))
        self.has_reached = bool(record.hits) and not self.has_missed and _aims_at(record, own_pods)


def _aims_at(fault: FaultRecord, pods: Sequence[Endpoint]) -> bool:
    if fault.options.program or fault.options.component or (fault.kind == "clock" and not fault.pods):
        return False
    if fault.pods or fault.peer_pods:
        names = {pod.name for pod in (*fault.pods, *fault.peer_pods)}
        return any(f"{pod.namespace}/{pod.name}" in names for pod in pods)
    return any(pod.node in fault.devices for pod in pods)
