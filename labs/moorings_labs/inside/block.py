"""The `with` block of `lab.inside`."""

import asyncio
import os
import threading
import warnings
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from moorings_core.kernel.thread_view import ThreadView
from moorings_labs import machine_side
from moorings_labs.endpoints import Endpoint
from moorings_labs.instruments import sources
from moorings_labs.lab import LabError, find_lab
from moorings_labs.machine_side import MACHINE
from moorings_labs.outcomes import LabWarning

from . import resolver_files, threads, view

HIDDEN_VARIABLES = ("http_proxy", "https_proxy", "ftp_proxy", "all_proxy", "grpc_proxy", "localdomain", "res_options", "hostaliases")
"""In either case. The last three override resolv.conf(5)"""
_lock = threading.Lock()
_thread = threading.local()


class Block:
    """Enters a source for a `with` block, and warns if it is dropped without one."""

    def __init__(self, lab: str, source: str | Endpoint, namespace: str) -> None:
        self._place = (lab, source, namespace)
        self._exits: list[ExitStack] = []
        self._was_used = False

    def __enter__(self) -> None:
        self._was_used = True
        stack = ExitStack()
        stack.enter_context(entered(view_of(*self._place)))
        self._exits.append(stack)

    def __exit__(self, *failure: object) -> None:
        self._exits.pop().close()

    def __del__(self) -> None:
        if not self._was_used:
            warnings.warn("lab.inside does nothing without `with`", LabWarning, stacklevel=2)


@machine_side.runs_on_machine
def view_of(lab_name: str, text: str | Endpoint, namespace: str) -> ThreadView:
    """Return the view of a pod or device. Raises LabError, BadArgument."""
    lab = find_lab(lab_name)
    source = sources.resolve(lab, text, namespace)
    try:
        return view.create(source.netns, resolver_files.resolv_conf(source), resolver_files.hosts(lab, source, namespace))
    except OSError as error:
        raise LabError(f"cannot enter {source}: {error}") from None


@contextmanager
def entered(target: ThreadView) -> Iterator[None]:
    """Run a block with a view. Raises LabError."""
    if not threads.open_views and (names := threads.outsiders()):
        advice = "If one of them works for your client, create the client in the block, or run it as a subprocess"
        warnings.warn(f"lab.inside can't move threads that are already running: {', '.join(names)}. {advice}", LabWarning, stacklevel=5)
    with _only_task(), _registered(target), target.entered():
        yield


@contextmanager
def _only_task() -> Iterator[None]:
    """The tasks of an event loop share their thread's view."""
    try:
        task = asyncio.current_task()
    except RuntimeError:
        task = None
    if task and not isinstance(task.get_loop(), asyncio.BaseEventLoop):
        raise LabError("lab.inside needs asyncio's own event loop: uvloop resolves names in threads that stay on the machine")
    outer = getattr(_thread, "task", None)
    if outer not in (None, task):
        raise LabError("another task of this event loop is in `lab.inside`: use one block around both, or a thread for each source")
    _thread.task = task
    try:
        yield
    finally:
        _thread.task = outer


@contextmanager
def _registered(target: ThreadView) -> Iterator[None]:
    with _lock:
        threads.install()
        if not machine_side.is_inside():
            MACHINE.view = ThreadView()
        MACHINE.other_views.add(target.identity)
        MACHINE.variables |= {name: os.environ.pop(name) for name in list(os.environ) if name.lower() in HIDDEN_VARIABLES}
        threads.open_views.append(target.identity)
    try:
        yield
    finally:
        with _lock:
            threads.open_views.remove(target.identity)
            if not threads.open_views:
                os.environ.update(MACHINE.variables)
                MACHINE.variables = {}
