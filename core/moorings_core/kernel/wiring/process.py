"""Starts the builder and asks it.

Importing pyroute2 takes longer than building a small lab. In a process that is started early, it happens beside the caller's own imports.
That process can also change namespaces freely, which one with threads can't.
"""

from __future__ import annotations

import json
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import asdict

from moorings_core.kernel import parent_death_signal

from .plan import Answer, Namespace, RouteTable

_current: ContextVar[Builder | None] = ContextVar("builder", default=None)


class Builder:
    """A running builder. Methods block."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self._process = process
        self._lock = threading.Lock()

    def build(self, plan: Sequence[Namespace]) -> None:
        """Create what is missing of a plan. Raises OSError."""
        self._ask([asdict(namespace) for namespace in plan])

    def routes(self, namespace: str) -> RouteTable:
        """Return a namespace's main table. Raises OSError."""
        return {destination: frozenset(gateways) for destination, gateways in self._ask(namespace)["routes"].items()}

    def _ask(self, request: object) -> Answer:
        assert self._process.stdin
        assert self._process.stdout
        with self._lock:
            try:
                self._process.stdin.write(json.dumps(request).encode() + b"\n")
                self._process.stdin.flush()
                answer: Answer = json.loads(self._process.stdout.readline())
            except (BrokenPipeError, json.JSONDecodeError):
                raise OSError(f"the process that builds the network ended with exit code {self._process.wait()}") from None
        if "error" in answer:
            raise OSError(*answer["error"])
        return answer


@contextmanager
def running(mount_namespace: str = "") -> Iterator[Builder]:
    """Start a builder, or share that of an enclosing block. mount_namespace: the path of the one in which namespaces get their names."""
    if builder := _current.get():
        yield builder
        return
    enter = ["nsenter", f"--mount={mount_namespace}"] if mount_namespace else []
    command = parent_death_signal.tied([*enter, sys.executable, "-P", "-m", f"{__package__}.builder"])
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
    builder = Builder(process)
    token = _current.set(builder)
    try:
        yield builder
    finally:
        _current.reset(token)
        with suppress(BrokenPipeError), process:
            process.kill()
