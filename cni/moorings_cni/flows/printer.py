"""`moorings flows`: follows the stream and prints it. Flows go to standard output, everything else to standard error."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable
from contextlib import aclosing, suppress
from dataclasses import replace
from datetime import datetime

import orjson

from moorings_core.base.backoff import Backoff
from moorings_core.base.terminal.output import folded, line_width, printable
from moorings_core.client.flows import reader
from moorings_core.client.flows.selection import Selection
from moorings_core.client.http import HttpClient
from moorings_core.ports import flows
from moorings_core.ports.errors import Forbidden, MooringsError, NotFound, ServerTimeout, ServiceUnavailable
from moorings_core.ports.flows import Flow, Record
from moorings_core.ports.objects import Resource

from . import peer_names

SELF_REVIEWS = Resource("authorization.k8s.io", "v1", "selfsubjectaccessreviews", "SelfSubjectAccessReview", False)
RETRY = Backoff(0.5, 10.0)
COLUMNS = "{:<12}  {:<7}  {:<7}  {:<5}  {:<28}  {:<44}  {}"
HEADINGS = ("TIME", "VERDICT", "SIDE", "PROTO", "SOURCE", "DESTINATION", "REASON")


class Printer:
    """One run of the command. count: stop after so many flows; seconds: stop this long after all nodes have answered; 0: never.

    With a sink, flows and counts go there and are not printed.
    """

    def __init__(self, *, as_json: bool, count: int = 0, seconds: float = 0, sink: Callable[[Record], None] | None = None) -> None:
        self.is_complete = True
        """Whether every node has reported all the time"""
        self._as_json = as_json
        self._sink = sink
        self._remaining = count or -1
        self._seconds = seconds
        self._has_started = False
        self._needs_heading = not as_json
        self._failing: set[str] = set()

    async def run(self, client: HttpClient, selection: Selection) -> None:
        """Print until the count or the time is reached. Raises MooringsError."""
        try:
            if not await _may_watch_all(client):
                selection = replace(selection, scope=selection.namespace or client.credentials.namespace)
            with suppress(TimeoutError):
                async with asyncio.timeout(None) as deadline:
                    await self._follow(client, selection, deadline)
        except NotFound:
            raise MooringsError("this cluster does not serve flows: upgrade its server, or set cni.flows=true in the Helm chart") from None
        except Forbidden as error:
            raise MooringsError(f"{error}; choose your namespace with -n, or ask for the role {flows.VIEWER_ROLE}") from None
        finally:
            await client.close()

    async def _follow(self, client: HttpClient, selection: Selection, deadline: asyncio.Timeout) -> None:
        delay = 0.0
        while True:
            try:
                async with aclosing(reader.watch(client, selection)) as records:
                    async for record in records:
                        delay = 0.0
                        self._print(record, deadline)
                        if not self._remaining:
                            return
                cause = "the server ended the stream"
            except (ServiceUnavailable, ServerTimeout, OSError) as error:
                if not self._has_started or isinstance(error, BrokenPipeError):
                    raise
                cause = str(error)
                self.is_complete = False
            _note(f"{cause}; flows are missed until it is connected again")
            await asyncio.sleep(delay)
            delay = RETRY.after(delay)

    def _print(self, record: Record, deadline: asyncio.Timeout) -> None:
        if record["kind"] == "Ready":
            self._start(record["nodes"], deadline)
        elif record["kind"] == "NodeStatus":
            self._report_node(record["node"], record["problem"])
        elif self._sink:
            self._sink(record)
        elif self._as_json:
            print(orjson.dumps(record).decode(), flush=True)
        elif record["kind"] == "LeftOut":
            _note(reader.describe_gap(record))
        elif record["kind"] == "Flow":
            self._print_heading()
            print(_row(record), flush=True)
        if record["kind"] == "Flow":
            self._remaining -= 1

    def _start(self, nodes: int, deadline: asyncio.Timeout) -> None:
        if not self._has_started:
            if not nodes:
                raise MooringsError("no node reports flows")
            if self._seconds:
                deadline.reschedule(asyncio.get_running_loop().time() + self._seconds)
        _note(f"watching {nodes} node{'' if nodes == 1 else 's'}")
        self._print_heading()
        self._has_started = True

    def _print_heading(self) -> None:
        """The flows of one node may come before another node has answered."""
        if self._needs_heading:
            print(folded(COLUMNS.format(*HEADINGS), line_width()), flush=True)
        self._needs_heading = False

    def _report_node(self, node: str, problem: str) -> None:
        if problem:
            self.is_complete = False
            self._failing.add(node)
            _note(f"the flows of node {node} are missing: {problem}")
        elif node in self._failing:
            self._failing.remove(node)
            _note(f"node {node} reports flows again")


async def _may_watch_all(client: HttpClient) -> bool:
    """A user who may see all namespaces also gets the names at the other end of a namespace's flows."""
    attributes = {"verb": "watch", "group": flows.GROUP, "resource": flows.PLURAL}
    review = {
        "apiVersion": "authorization.k8s.io/v1",
        "kind": SELF_REVIEWS.kind,
        "metadata": {},
        "spec": {"resourceAttributes": attributes},
    }
    return bool((await client.create(SELF_REVIEWS, review))["status"]["allowed"])


def _row(flow: Flow) -> str:
    clock = datetime.fromisoformat(flow["time"]).astimezone().time().isoformat("milliseconds")
    line = COLUMNS.format(clock, flow["verdict"], flow["direction"].lower(), flow["protocol"], *peer_names.endpoints(flow), flow["reason"])
    return folded(printable(line), line_width())


def _note(text: str) -> None:
    print(text, file=sys.stderr, flush=True)
