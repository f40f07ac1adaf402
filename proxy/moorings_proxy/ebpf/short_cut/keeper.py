"""The thread that keeps the short cut in step with the node. The kernel closes the gate at each change, and this opens it again."""

import os
import select
import socket
import threading
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing
from functools import cache
from pathlib import Path

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.kernel import bpf, change_hook, nftables
from moorings_core.kernel.netlink_socket import drain
from moorings_core.ports.errors import MooringsError
from moorings_proxy.ebpf import compiler

from . import flow_table
from .inspection import inspect
from .programs import Programs

log = get_logger(__name__)
SOURCE = Path(__file__).with_name("forwarding.c")
NEEDS = "clang, and Linux 6.6 with BTF"
LOOPBACK = 1
POLL_SECONDS = 3
"""Nothing announces a table of iptables-legacy, or the end of an nftables table whose owner has closed its socket"""
REST_FACTOR = 9
"""While rules keep changing, inspections take a tenth of a core"""


class ShortCut:
    """Works in the network namespace of the thread that creates it. Blocking."""

    def __init__(self, pod_cidrs: Sequence[str], pins: Path) -> None:
        """Load the programs and start. Raises MooringsError or OSError where the machine lacks NEEDS."""
        self._pin = pins / flow_table.PIN
        self._obstacle = ""
        self._stopping = threading.Event()
        with ExitStack() as opened:
            loaded = opened.enter_context(bpf.load(_object_file()))
            os.close(bpf.attach_to_ingress(loaded.programs["from_uplink"][0], LOOPBACK))  # fails before Linux 6.6
            self._notifications = opened.enter_context(change_hook.hooked(loaded.programs["note_change"][0]))
            self._rules = opened.enter_context(closing(nftables.connect()))
            self._programs = opened.enter_context(closing(Programs(loaded, pod_cidrs)))
            self._stopper, self._stopped = map(opened.enter_context, socket.socketpair())
            self._refresh()
            self._opened = opened.pop_all()
        self._thread = threading.Thread(target=self._run, name="short cut", daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Hand all connections to conntrack, and leave nothing behind. Call it in the same namespace. Raises OSError."""
        self._stopping.set()
        self._stopper.close()
        self._thread.join()
        self._opened.close()
        self._pin.unlink(missing_ok=True)

    def _run(self) -> None:
        poller = select.poll()
        for sock in (*self._notifications, self._stopped):
            poller.register(sock, select.POLLIN)
        while not self._stopping.is_set():
            poller.poll(POLL_SECONDS * 1000)
            started = time.thread_time()
            self._refresh()
            self._stopping.wait(min(REST_FACTOR * (time.thread_time() - started), POLL_SECONDS))

    def _refresh(self) -> None:
        try:
            for sock in self._notifications:
                drain(sock)
            changes = self._programs.changes()
            clearance = inspect(self._rules)
            self._programs.apply(clearance, changes)
            if not self._pin.exists():
                bpf.pin(self._programs.flows.fd, self._pin)
        except (MooringsError, OSError) as error:
            self._programs.close_gate()
            report(f"shortCut is paused: {error}")
            return
        report("")
        if clearance.obstacle != self._obstacle:
            self._obstacle = clearance.obstacle
            log.info("short cut changed", in_use=not self._obstacle, obstacle=self._obstacle)


def report(problem: str) -> None:
    """Show a problem in the node's status; an empty one clears it."""
    problems.report("proxy", problem, "short cut")


@cache
def _object_file() -> bytes:
    return compiler.compile_source(SOURCE)
