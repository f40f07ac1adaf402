"""The gateway on a node. A data plane serves on without its component, so only the active choice's component runs.

Another backend listens on the same ports (SO_REUSEPORT) before the former one stops. With tcp_migrate_req the kernel then moves the
connections that the closed socket has not accepted yet. Source: socket(7); Linux 5.14's Documentation/networking/ip-sysctl.rst.
"""

import asyncio
import json
from collections.abc import Coroutine
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path

from moorings_core.base import atomic_files, problems
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.base.supervise import in_own_task, supervise, until
from moorings_core.client.resources import NODES
from moorings_core.config import backends
from moorings_core.config.backend_calls import await_backend, call_backend, rehearse_create
from moorings_core.kernel import sysctl
from moorings_core.ports.backend import Component
from moorings_core.ports.cluster import GatewayConfig
from moorings_core.ports.errors import ApiError, MooringsError, first_cause, reason_of
from moorings_core.ports.gateway import RUN_DIRECTORY, SERVED_PORTS, SwappableNode, selects
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import labels_of
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.directives import Stage
from moorings_core.swaps.follower import Assignment, SwapFollower
from moorings_core.swaps.node_loop import cancel_tasks

from .standby import standby_parameters

log = get_logger(__name__)
TRIAL_ADDRESS = "127.0.0.2"
RETRY_FIRST = 1.0
RETRY_MOST = 10.0
TRIAL = "gt"
"""The directory of a trial. Names are short because a socket's path has some 100 bytes at most"""


class Journal:
    """The data planes that may be running on a node. They outlive the agent, so each is noted before it starts; a reboot ends both.

    Choices by their directory below the agent's `run`. Two backends never share one, as each removes its files when it stops.
    """

    def __init__(self, run: Path) -> None:
        self._file = run / "gateways.json"
        stored = json.loads(self._file.read_text()) if self._file.exists() else {}
        self.entries: dict[str, Choice] = {directory: Choice.from_json(tree) for directory, tree in stored.items()}

    def directory_for(self, backend: str) -> str:
        """Return the directory in which a backend runs, or else a free one."""
        for directory, choice in self.entries.items():
            if choice.backend == backend and directory != TRIAL:
                return directory
        candidates = (f"g{number}" if number else "" for number in count())
        return next(directory for directory in candidates if directory not in self.entries or self.entries[directory].backend == "none")

    def add(self, directory: str, choice: Choice) -> None:
        """Note a data plane that is about to start."""
        (self._file.parent / directory).mkdir(parents=True, exist_ok=True)
        self.entries[directory] = choice
        self._write()

    def remove(self, directory: str) -> None:
        """Forget a data plane that has stopped."""
        del self.entries[directory]
        self._write()

    def _write(self) -> None:
        stored = {directory: choice.to_json() for directory, choice in self.entries.items()}
        atomic_files.write(self._file, json.dumps(stored, default=str).encode())


class GatewaySwap:
    """Runs the active gateway, stops all others, and does the stages of a swap."""

    def __init__(self, context: NodeContext) -> None:
        self._context = context
        self._components: dict[str, Component | None] = {}
        """By their directory in the journal"""
        self._directory = ""
        self._choice: Choice | None = None
        self._task: asyncio.Task[None] | None = None
        self._failure = ""
        self._has_failed = asyncio.Event()

    async def run(self) -> None:
        """Serve until cancelled."""
        self._journal = Journal(self._context.run)
        try:
            async with SwapFollower(self._context.client, "gateway", self._context.name) as follower:
                while True:
                    assignment = await follower.assignment()
                    await self._follow_until_replaced(follower, assignment)
        finally:
            problems.clear("gateway", "swap")
            await self._end_component()

    async def _follow_until_replaced(self, follower: SwapFollower, assignment: Assignment) -> None:
        """Other ports' swaps change the ConfigMap too, and must not interrupt a stage."""
        following = asyncio.create_task(self._follow(follower, assignment))
        try:
            while replace(await follower.assignment(), text=assignment.text) == assignment:
                await follower.changed.wait()
        finally:
            await cancel_tasks([following])

    async def _follow(self, follower: SwapFollower, assignment: Assignment) -> None:
        delay = RETRY_FIRST
        while True:
            error = ""
            try:
                await in_own_task(self._do_stage(assignment))
            except Exception as failure:  # a backend of any package
                error = reason_of(first_cause(failure))
                log.warning("following the choice of gateway failed", stage=assignment.stage, error=error)
            problems.report("gateway", error, "swap")
            await follower.report(assignment, error)
            if not error:
                return
            await asyncio.sleep(delay)
            delay = Backoff(RETRY_FIRST, RETRY_MOST).after(delay)

    async def _do_stage(self, assignment: Assignment) -> None:
        stage = assignment.stage
        target = assignment.directive.target if assignment.directive else assignment.active
        standby = standby_parameters(assignment)
        try:
            await self._activate(assignment.active)
        except (backends.UnknownBackend, backends.BrokenBackend):
            if stage not in (Stage.CHECK, Stage.PREPARE, Stage.DISCARD):  # a swap may be the way out
                raise
        active = self._swappable(self._directory)
        if active:
            active.stand_by(standby)
        await self._withdraw_others(is_forced=stage is None)
        if stage is Stage.CHECK:
            await self._check(target)
        elif active and stage is Stage.PREPARE:
            if standby is not None:
                await self._unless_failed(active.listening(standby))
            await self._try_out(target)
        elif active and stage in (Stage.SWITCH, Stage.VERIFY, Stage.RETIRE, Stage.REVERT):
            await self._unless_failed(active.listening(assignment.active.parameters))
            if stage is Stage.VERIFY:
                await self._unless_failed(active.probe())
            if stage in (Stage.VERIFY, Stage.REVERT):
                await active.drained()
        elif stage is Stage.VERIFY and self._failure:
            raise SwapFailed(self._failure)

    async def _activate(self, choice: Choice) -> None:
        if choice == self._choice:
            return
        directory = self._journal.directory_for(choice.backend)
        component = await self._create(choice, directory)
        previous = self._swappable(self._directory)
        if previous and isinstance(component, SwappableNode):
            component.succeed(previous)
        if self._journal.entries and choice.backend != "none":
            with suppress(OSError):  # an older kernel
                sysctl.ensure("net/ipv4/tcp_migrate_req", 1)
        await self._end_component()
        self._journal.add(directory, choice)
        self._components[directory] = component
        self._directory = directory
        self._choice = choice
        self._failure = ""
        self._has_failed.clear()
        if component:
            self._task = asyncio.create_task(supervise("gateway", component.run, self._note_failure))

    async def _end_component(self) -> None:
        self._choice = None
        if self._task:
            await cancel_tasks([self._task])

    async def _withdraw_others(self, *, is_forced: bool) -> None:
        """Outside a swap nobody rolls back, so a predecessor goes even if the active one fails: it may hold the ports."""
        for directory in self._journal.entries.keys() - {self._directory} if self._choice else ():
            if directory not in self._components:
                with suppress(backends.UnknownBackend):
                    self._components[directory] = await self._create(self._journal.entries[directory], directory)
            active = self._swappable(self._directory)
            if active and directory != TRIAL and self._swappable(directory):
                try:
                    await self._unless_failed(active.listening(self._journal.entries[self._directory].parameters))
                except MooringsError:
                    if not is_forced:
                        raise
            if self._choice and self._choice.backend == "none":
                await self._clear_served_ports()
            await self._withdraw(directory)

    async def _clear_served_ports(self) -> None:
        with suppress(ApiError, OSError):  # the next gateway rewrites them
            await self._context.client.patch(NODES, self._context.name, "", {"metadata": {"annotations": {SERVED_PORTS: None}}})

    async def _withdraw(self, directory: str) -> None:
        backend = self._journal.entries[directory].backend
        if component := self._swappable(directory):
            await await_backend(backend, component.withdraw())
        elif backend in backends.installed("gateway") and (clean_up := getattr(backends.load("gateway", backend), "clean_up", None)):
            await call_backend(backend, partial(clean_up, self._context.run / directory / RUN_DIRECTORY))
        self._components.pop(directory, None)
        self._journal.remove(directory)

    async def _check(self, target: Choice) -> None:
        await rehearse_create("gateway", target.backend, self._context_of(target, TRIAL), target.parameters)
        if await self._is_selected(target):
            await call_backend(target.backend, partial(backends.check, "gateway", target.backend, target.parameters))

    async def _try_out(self, target: Choice) -> None:
        """Run the target where no client gets to it."""
        component = await self._create(target, TRIAL)
        if isinstance(component, SwappableNode) and await self._is_selected(target):
            self._journal.add(TRIAL, target)
            self._components[TRIAL] = component
            await component.try_out()
            await self._withdraw(TRIAL)

    async def _is_selected(self, choice: Choice) -> bool:
        while True:
            with suppress(ApiError, OSError):  # a server that restarts is no reason to fail the swap
                node = await self._context.client.get(NODES, self._context.name)
                return selects(choice.parameters, labels_of(node))
            await asyncio.sleep(RETRY_FIRST)

    async def _create(self, choice: Choice, directory: str) -> Component | None:
        await call_backend(choice.backend, partial(backends.load, "gateway", choice.backend))
        return backends.create("gateway", choice.backend, self._context_of(choice, directory), choice.parameters)

    def _context_of(self, choice: Choice, directory: str) -> NodeContext:
        config = replace(self._context.config, gateway=GatewayConfig(choice.backend, choice.parameters))
        context = replace(self._context, config=config, run=self._context.run / directory)
        if directory == TRIAL:
            context = replace(context, addresses=(TRIAL_ADDRESS,), root=context.run)
        return context

    def _swappable(self, directory: str) -> SwappableNode | None:
        component = self._components.get(directory)
        return component if isinstance(component, SwappableNode) else None

    def _note_failure(self, reason: str) -> None:
        if reason:
            self._failure = reason
            self._has_failed.set()

    async def _unless_failed(self, work: Coroutine[None, None, None]) -> None:
        self._has_failed.clear()
        await until(self._has_failed, work)
        if self._has_failed.is_set():
            raise SwapFailed(self._failure)
