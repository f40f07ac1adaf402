"""A node's side of all swaps: what to run for a port now, and the report that it runs.

async with SwapFollower(client, "dns", node) as follower:
    while True:
        assignment = await follower.assignment()
        ...  # run assignment.active and assignment.standby; do what assignment.stage asks
        await follower.report(assignment, error)
        await follower.changed.wait()
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Self, TypeVar

from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.base.supervise import until
from moorings_core.base.tasks import cancel_all
from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.resources import NODES
from moorings_core.config import ConfigError
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, resource_version_of

from . import passwords
from .choice import Choice, Section, config_of
from .directives import MAX_ERROR, Directive, Report, Stage, annotation, directive_of, encode

log = get_logger(__name__)
RETRY_FIRST = 0.1
RETRY_MOST = 2.0
T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Assignment:
    """What a node runs for a port; the choices have their passwords. text: the cluster file. directive: None between swaps."""

    section: Section
    text: str
    active: Choice
    standby: Choice | None = None
    directive: Directive | None = None

    @property
    def stage(self) -> Stage | None:
        """The stage of the running swap."""
        return self.directive.stage if self.directive else None

    def config(self, choice: Choice) -> ClusterConfig:
        """Return the cluster's configuration as it is with a choice. Raises ConfigError."""
        return config_of(self.section.write(self.text, choice))


class SwapFollower:
    """Follows the cluster's ConfigMap for one port. `changed` is set when there may be another assignment."""

    def __init__(self, client: Client, port: str, node: str = "") -> None:
        """node: the Node that reports are written to; servers follow without reporting."""
        self.changed = asyncio.Event()
        self._client = client
        self._port = port
        self._node = node
        self._configs = cluster_file_informer(client)
        self._configs.on_change(lambda old, new: self.changed.set())
        self._redirected = asyncio.Event()
        self._configs.on_change(self._note_directive)
        self._assignment: Assignment | None = None
        self._version = ""
        self._report: Report | None = None
        self._reporting: asyncio.Task[object] | None = None

    async def __aenter__(self) -> Self:
        self._following = asyncio.create_task(self._configs.run())
        return self

    async def __aexit__(self, *_: object) -> None:
        tasks = [task for task in (self._following, self._reporting) if task]
        await cancel_all(tasks)

    @property
    def config_map(self) -> Object | None:
        """The cluster's ConfigMap; None before it is read, and under upstream's API server."""
        return self._configs.get(NAME, NAMESPACE)

    async def assignment(self) -> Assignment:
        """Return what to run now, and clear `changed`. Waits for the first valid file; an invalid or deleted one changes nothing."""
        while True:
            self.changed.clear()
            config_map = self.config_map
            if config_map is not None and resource_version_of(config_map) != self._version:
                try:
                    self._assignment = await self._read(config_map)
                except ConfigError as error:
                    log.warning("the stored cluster file is invalid, keeping the backend", port=self._port, error=str(error))
                self._version = resource_version_of(config_map)
            if self._assignment is not None:
                return self._assignment
            await self.changed.wait()

    async def report(self, assignment: Assignment, error: str = "", detail: Mapping[str, Any] | None = None) -> None:
        """Say that the assignment's stage is done, or why it can't be: an error fails the swap. Sent in the background until it arrives."""
        if assignment.directive is None:
            return
        report = Report(assignment.directive.id, error[:MAX_ERROR], detail or {})
        if report != self._report:
            self._report = report
            self._reporting = asyncio.create_task(self._send(self._reporting))

    async def during(self, directive: Directive, work: Coroutine[None, None, object]) -> None:
        """Await work for a directive, and cancel it when another replaces that."""
        if self._directive_id(self.config_map) == directive.id:
            self._redirected.clear()
        await until(self._redirected, work)

    def _note_directive(self, old: Object | None, new: Object | None) -> None:
        if self._directive_id(old) != self._directive_id(new):
            self._redirected.set()

    def _directive_id(self, config_map: Object | None) -> str:
        directive = directive_of(config_map or {}, self._port)
        return directive.id if directive else ""

    async def _send(self, previous: asyncio.Task[object] | None) -> None:
        if previous is not None:
            await previous  # a request that was given up could still overtake the next one
        await _until_answered(self._patch_node)

    async def _patch_node(self) -> None:
        if self._report is not None:
            await self._client.patch(NODES, self._node, "", {"metadata": {"annotations": {annotation(self._port): encode(self._report)}}})

    async def _read(self, config_map: Object) -> Assignment:
        text = (config_map.get("data") or {}).get(FILE, "")
        directive = directive_of(config_map, self._port)
        section = Section(self._port, directive.name if directive else "")
        choices = [directive.source, directive.target] if directive else [section.read(text)]
        has_parameters = any(choice.parameters for choice in choices)
        secret = await _until_answered(partial(read_passwords, self._client)) if has_parameters else {}
        if directive is None:
            return Assignment(section, text, section.with_passwords(choices[0], secret))
        # A node that is behind may read the Secret after the swap's own keys are gone.
        has_keys = any(key.startswith(passwords.prefix(directive.swap)) for key in secret)
        source = section.with_passwords(directive.source, passwords.of_side(directive.swap, "source", secret) if has_keys else secret)
        target = section.with_passwords(directive.target, passwords.of_side(directive.swap, "target", secret) if has_keys else secret)
        directive = replace(directive, source=source, target=target)
        return Assignment(section, text, directive.active, directive.standby, directive)


async def _until_answered(request: Callable[[], Awaitable[T]]) -> T:
    delay = RETRY_FIRST
    while True:
        try:
            return await request()
        except (ApiError, OSError, TimeoutError) as error:
            log.warning("a request of a swap failed, retrying", error=str(error))
        await asyncio.sleep(delay)
        delay = Backoff(RETRY_FIRST, RETRY_MOST).after(delay)
