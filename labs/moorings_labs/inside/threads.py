"""Keeps other threads from using the machine's network unnoticed while a block is open.

Only a thread itself can change its namespaces, and new threads inherit them. So work for a ThreadPoolExecutor, which includes asyncio's
lookups, takes its view along. Other older threads are refused when they use Python's sockets, and named in a warning for what C code does.
Source: setns(2); Python's "Audit events table".
"""

from __future__ import annotations

import functools
import socket
import sys
import threading
import traceback
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from types import FrameType
from typing import Any

from moorings_core.kernel.thread_view import ThreadView
from moorings_labs import machine_side
from moorings_labs.lab import LabError

SOCKET_EVENTS = frozenset({"socket.connect", "socket.sendto"})
EVENTS = SOCKET_EVENTS | {"socket.getaddrinfo", "socket.gethostbyname", "socket.gethostbyaddr", "socket.getnameinfo", "subprocess.Popen"}
POOL = "concurrent.futures.thread"
OWN_CODE = ("moorings_labs.machine_side", "moorings_core.kernel.namespaces")

open_views: list[tuple[int, int]] = []
"""The identities of the open blocks' views"""


class OutsideThread(LabError):
    """A thread that is not in `lab.inside` has used the network during the block. It is no OSError, so it can't pass for an outage."""


@functools.cache
def install() -> None:
    """Begin to watch. An audit hook can't be removed, so both hooks stay, and do nothing without a block."""
    submit: Callable[..., Future[Any]] = ThreadPoolExecutor.submit

    @functools.wraps(submit)
    def submit_with_view(pool: ThreadPoolExecutor, function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Future[Any]:
        if machine_side.is_inside():
            function = ThreadView().entered()(function)
        elif open_views and _may_be_outside():
            function = machine_side.runs_on_machine(function)
        with machine_side.on_machine():  # a new worker outlives the block
            return submit(pool, function, *arguments, **keywords)

    ThreadPoolExecutor.submit = submit_with_view  # type: ignore[assignment,method-assign]
    sys.addaudithook(_refuse_outsiders)


def outsiders() -> list[str]:
    """Return the names of the threads that could do a block's networking without being in it."""
    foreign_ids = _ids_in_foreign_code()
    known = threading.enumerate()
    names = [
        thread.name
        for thread in known
        if thread not in (threading.current_thread(), threading.main_thread())
        and not isinstance(thread, threading.Timer)  # pytest-timeout's
        and thread.ident in foreign_ids
    ]
    python_ids = {str(thread.native_id) for thread in known}
    unnamed = Path("/proc/self/comm").read_text()  # as are numpy's; those of gRPC and tokio have names
    for task in Path("/proc/self/task").iterdir():
        with suppress(OSError):
            if task.name not in python_ids and (name := (task / "comm").read_text()) != unnamed:
                names.append(name.strip())
    return sorted(set(names))


def _ids_in_foreign_code() -> set[int]:
    frames = sys._current_frames()
    try:
        return {ident for ident in frames if not _runs(frames[ident], (POOL, "execnet", *OWN_CODE))}
    finally:
        frames.clear()  # this frame is among them, and that cycle would keep the variables of every thread until a garbage collection


def _refuse_outsiders(event: str, arguments: tuple[Any, ...]) -> None:
    if not open_views or event not in EVENTS:
        return
    if event in SOCKET_EVENTS and arguments[0].family not in (socket.AF_INET, socket.AF_INET6):
        return
    if not machine_side.is_inside() and not _may_be_outside():
        name = threading.current_thread().name
        raise OutsideThread(f"thread {name} was started outside `lab.inside`, so {event} would use another network: start it in the block")


def _may_be_outside() -> bool:
    """The main thread is the test itself, whose other threads may have blocks of their own."""
    return threading.current_thread() is threading.main_thread() or _runs(sys._getframe(), OWN_CODE)


def _runs(frame: FrameType, modules: tuple[str, ...]) -> bool:
    return any(caller.f_globals.get("__name__", "").startswith(modules) for caller, _ in traceback.walk_stack(frame))
