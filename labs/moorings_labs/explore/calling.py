"""Calls the functions of a check file: plain or asynchronous, on this machine or inside a pod."""

import asyncio
import inspect
import threading
import time
from collections.abc import Coroutine
from contextlib import ExitStack
from typing import Any

from moorings_core.kernel.thread_view import ThreadView
from moorings_core.ports.errors import MooringsError
from moorings_labs import call_log
from moorings_labs.cluster import Cluster
from moorings_labs.endpoints import Endpoint
from moorings_labs.inside import block
from moorings_labs.instruments import sources
from moorings_labs.lab import Lab
from moorings_labs.machine_side import runs_on_machine
from moorings_labs.node import node_processes

from .check_file import Declaration, Role
from .histories import calls
from .histories.calls import Call, History, Outcome, Turn
from .repeating import describe
from .verdicts import BadSearch

STOP_SECONDS = 5
APPEARANCE_SECONDS = 20
"""For a pod that the set-up has just created"""
MAX_LOGGED = 100_000
"""The last calls of each history that a failure's folder gets, beside those that break a promise"""


class _Place:
    """A pod or device that functions run in, or with "" this machine. Its coroutines share one loop, and so can share connections."""

    def __init__(self, lab: Lab, source: str) -> None:
        self._lab = lab
        self._source = source
        self._lock = threading.Lock()
        self._process = ""
        self._view: ThreadView | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread = threading.Thread(target=self._serve, name=f"coroutines {source}", daemon=True)
        self._loop_view: ThreadView | None = None
        self._first_use = time.monotonic()
        self.problem = ""
        """why it has never been found, once that has lasted"""
        self._loop_exits = ExitStack()

    def view(self) -> ThreadView | None:
        """Return the view, which is a new one after the pod has restarted. Raises LabError."""
        with self._lock:
            if self._source and not node_processes.pid_with(self._process):
                endpoint = self._resolve()
                self._view = block.view_of(self._lab.state.name, endpoint, endpoint.namespace or "default")
                self._process = node_processes.identity(endpoint.pid)
            return self._view

    def wait_for(self, coroutine: Coroutine[Any, Any, object], view: ThreadView | None) -> object:
        with self._lock:
            if self._loop is None:
                self._loop = asyncio.SelectorEventLoop()
                self._thread.start()
        self._loop.call_soon_threadsafe(self._enter, view)
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    def close(self) -> None:
        if self._loop:
            self._loop.call_soon_threadsafe(self._loop.stop)
            self._thread.join(STOP_SECONDS)
        self._view = None

    def _resolve(self) -> Endpoint:
        try:
            return sources.resolve(self._lab, self._source, "default")
        except MooringsError as error:
            if self._view is None and time.monotonic() > self._first_use + APPEARANCE_SECONDS:
                self.problem = f'inside="{self._source}": {error}'
            raise

    def _enter(self, view: ThreadView | None) -> None:
        if view and view is not self._loop_view:
            self._loop_exits.close()
            self._loop_exits.enter_context(block.entered(view))
            self._loop_view = view

    @runs_on_machine
    def _serve(self) -> None:
        with self._loop_exits, asyncio.Runner(loop_factory=lambda: self._loop) as runner:  # type: ignore[arg-type,return-value]
            runner.get_loop().run_forever()
        self._loop_view = None


class Caller:
    """The calls of one trial."""

    def __init__(self, cluster: Cluster, lab: Lab, histories: tuple[History, ...]) -> None:
        self._cluster = cluster
        self._lab = lab
        self._places: dict[str, _Place] = {}
        self._requests = History()
        """the calls of workloads that have recorded none themselves"""
        self._requests.name = "requests"
        self._histories = (*histories, self._requests)

    def call(self, declaration: Declaration, client: int = 0) -> object:
        """Return the result of a function, or raise its error."""
        name = declaration.function.__name__
        turn = Turn(f"{name} {client}" if declaration.clients > 1 else name, time.monotonic())
        request = Call(name, client=turn.client, outcome=Outcome.FAILED)
        token = calls.turn.set(turn)
        try:
            result = self._run(declaration, (self._cluster, client) if declaration.takes_client else (self._cluster,))
            request.outcome = Outcome.SUCCEEDED if result is None or result else Outcome.FAILED
            return result
        except BaseException as error:
            request.error = describe(error)[: calls.MAX_TEXT]
            raise
        finally:
            calls.turn.reset(token)
            if declaration.role is Role.WORKLOAD and not turn.has_calls:
                self._requests.append(request)
                request.started = turn.started
                request.ended = time.monotonic()

    def require_places(self) -> None:
        """Raise BadSearch for an `inside` that names nothing."""
        for place in list(self._places.values()):
            if place.problem:
                raise BadSearch(place.problem)

    def outcomes(self) -> list[Outcome]:
        """Return those of all calls."""
        return [call.outcome for history in self._histories for call in history.calls]

    def save(self) -> None:
        """Write the lab's log of calls."""
        call_log.write(self._lab.layout, (line for history in self._histories for line in _lines(history)))

    def close(self) -> None:
        """Cancel the coroutines that still run, and release the pods' namespaces."""
        for place in self._places.values():
            place.close()

    def _run(self, declaration: Declaration, arguments: tuple[object, ...]) -> object:
        source = declaration.inside
        place = self._places.get(source) or self._places.setdefault(source, _Place(self._lab, source))  # clients race for the first
        view = place.view()
        if inspect.iscoroutinefunction(declaration.function):
            return place.wait_for(declaration.function(*arguments), view)
        with ExitStack() as exits:
            if view:
                exits.enter_context(block.entered(view))
            return declaration.function(*arguments)


def _lines(history: History) -> list[call_log.Line]:
    now = time.monotonic()
    epoch = time.time() - now
    lines = []
    for call in dict.fromkeys((*history.culprits, *history.calls[-MAX_LOGGED:])):
        times = (round(call.started + epoch, 6), round(min(call.ended, now) + epoch, 6))
        lines.append(call_log.Line(history.name, call.client, str(call), *times, call.outcome, call.error, history.culprits.get(call, "")))
    return sorted(lines, key=lambda line: line.started)
