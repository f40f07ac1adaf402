"""What a port's steps are given: the swap, its status, its section of the cluster file, and the nodes."""

from __future__ import annotations

import asyncio
import hashlib
import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from moorings_core.base.limits import MAX_LOSS_OBJECTS
from moorings_core.base.name_lists import some
from moorings_core.client.informer import Informer
from moorings_core.config import load_text
from moorings_core.kubernetes.api.config_passwords import write_passwords
from moorings_core.kubernetes.api.version_skew import has_agent
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import Loss
from moorings_core.ports.objects import Object

from . import stored_file
from .backend_swap import Options, SwapFailed, section_of, waivers_of
from .choice import Choice
from .directives import Directive, Report, Stage, annotation, encode
from .node_barrier import NodeBarrier
from .record import SwapRecord, time_in

MAX_NOTES = 200
STATUS_SECONDS = 0.5
"""Reports that arrive within this time share one write of the status, unless they end the stage"""
NO_READY_NODE = "no node is Ready to confirm the swap: see `kubectl get nodes`"


class SwapRun:
    """One swap in progress. `source` and `target` have their passwords; `nodes` has all Nodes that are not simulated."""

    def __init__(self, record: SwapRecord, source: Choice, target: Choice, nodes: Informer, timeout: float) -> None:
        self.client = record.client
        self.name = record.name
        self.uid = record.uid
        self.spec = record.spec
        self.section = section_of(record.spec)
        self.options: Options = record.spec.get("options", {})
        self.waivers = waivers_of(record.spec)
        self.source = source
        self.target = target
        self.nodes = nodes
        self.timeout = timeout
        self.losses: list[Loss] = []
        """What the check has found. Only the status keeps them for the later phases"""
        self._record = record
        self._barrier: NodeBarrier | None = None
        self._node_changed = asyncio.Event()
        nodes.on_change(self._note_node, known=False)

    @property
    def state(self) -> Mapping[str, Any]:
        """What the steps have stored with `remember`."""
        return self._record.status.get("state", {})

    async def remember(self, **values: object) -> None:
        """Store JSON values in the status, where they survive a restart of the server."""
        await self._record.write({"state": {**self.state, **values}})

    async def note(self, *lines: str) -> None:
        """Add lines that the client prints, each once."""
        await self._record.write({"notes": list(dict.fromkeys([*self._record.status.get("notes", ()), *lines]))[:MAX_NOTES]})

    async def give_up(self, *losses: Loss) -> None:
        """Add losses during the check. The swap is refused afterwards if one lacks its flag, or the plan did not name it."""
        self.losses += losses
        await self._record.write({"losses": [loss.to_json(MAX_LOSS_OBJECTS) for loss in self.losses]})

    async def waiting_for(self, subject: str) -> None:
        """Say what the step waits for; a time-out names it."""
        await self._record.write({"waitingFor": subject})

    async def pause_for(self, subject: str, seconds: float = 0.2) -> None:
        """Say what the step waits for, and return when it is time to look again."""
        await self.waiting_for(subject)
        await asyncio.sleep(seconds)

    async def extend(self, seconds: float | None = None) -> None:
        """Move the deadline to at least so long from now, by default the swap's time-out. For steps that have seen progress."""
        seconds = self.timeout if seconds is None else seconds
        if seconds > self._record.seconds_left:
            await self._record.write({"deadline": time_in(seconds)})

    async def config(self, choice: Choice) -> ClusterConfig:
        """Return the cluster's configuration as it is with a choice."""
        return load_text(self.section.write(await stored_file.read_file(self.client), choice))

    async def choose(self, choice: Choice, annotations: Mapping[str, str | None] | None = None) -> None:
        """Write the source or the target into the cluster file, with annotations. Raises SwapFailed if a third choice stands there."""
        section = self.section
        shown, passwords = section.split_passwords(choice)
        sides = [section.split_passwords(side) for side in (self.source, self.target)]

        def edit(text: str) -> str:
            present = section.read(text)
            if section.split_passwords(present)[0].to_json() not in [self.state.get("stored"), *(side.to_json() for side, _ in sides)]:
                raise SwapFailed(f"{section} was edited in the stored cluster file during the swap; that edit is kept")
            return text if present == shown else section.write(text, shown)

        edit(await stored_file.read_file(self.client))
        if passwords:
            await write_passwords(self.client, passwords)
        await stored_file.edit_file(self.client, edit, annotations)
        await stored_file.remove_passwords(self.client, {key for _, keys in sides for key in keys} - passwords.keys())

    async def on_nodes(
        self, stage: Stage, *, detail: Mapping[str, Any] | None = None, takes_part: Callable[[Object], bool] = has_agent
    ) -> Mapping[str, Report]:
        """Have all Ready nodes do a stage, and return their reports. Raises SwapFailed with their errors.

        A stage may be repeated with another `detail`. SWITCH and REVERT also change the cluster file. From RETIRE and REVERT on
        there is no way back, so a node's error counts as not done yet; in REVERT, where it may concern the target, as done.
        """
        barrier = NodeBarrier(self.section.port, await self.direct(stage, detail), takes_part)
        for node in self.nodes.items.values():
            barrier.note(None, node)
        self._barrier = barrier
        while True:
            self._node_changed.clear()
            awaited = _awaited(barrier, stage)
            await self._record.write({"nodes": barrier.count, "nodeStates": barrier.states(), "waitingFor": awaited})
            if barrier.errors and stage not in (Stage.RETIRE, Stage.REVERT, Stage.DISCARD):
                raise SwapFailed(barrier.failures)
            if barrier.is_silent and stage is Stage.CHECK:
                raise SwapFailed(NO_READY_NODE)
            if not awaited:
                return dict(barrier.done)
            await self._node_changed.wait()
            await self._collect_reports(barrier)

    async def _collect_reports(self, barrier: NodeBarrier) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(STATUS_SECONDS):
                while barrier.waiting:
                    self._node_changed.clear()
                    await self._node_changed.wait()

    async def direct(self, stage: Stage, detail: Mapping[str, Any] | None = None) -> Directive:
        """Publish a stage without waiting for nodes."""
        identity = hashlib.sha256(json.dumps([self.uid, detail or {}], sort_keys=True).encode()).hexdigest()[:12]
        source = self.section.split_passwords(self.source)[0]
        target = self.section.split_passwords(self.target)[0]
        directive = Directive(f"{stage}-{identity}", self.name, stage, source, target, self.section.name, detail or {})
        annotations = {annotation(self.section.port): encode(directive)}
        if stage in (Stage.SWITCH, Stage.REVERT):
            await self.choose(self.target if stage is Stage.SWITCH else self.source, annotations)
        else:
            await stored_file.annotate(self.client, annotations)
        return directive

    def _note_node(self, old: Object | None, new: Object | None) -> None:
        if self._barrier is not None:
            self._barrier.note(old, new)
            self._node_changed.set()


def _awaited(barrier: NodeBarrier, stage: Stage) -> str:
    if barrier.waiting:
        return f"{some(barrier.waiting)} to {stage}"
    if barrier.errors and stage is not Stage.REVERT:
        return barrier.failures
    return "a Ready node" if barrier.is_silent else ""
