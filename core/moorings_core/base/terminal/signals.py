"""Signal handling of commands: SIGTERM and SIGHUP clean up as Ctrl-C does; a program that replaces a command gets signals itself."""

from __future__ import annotations

import io
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, suppress
from types import FrameType
from typing import NoReturn

from moorings_core.base import programs
from moorings_core.base.polling import poll

LIKE_ENV = """import os, signal, sys
for number in {numbers}:
    signal.signal(number, signal.SIG_DFL)
try:
    os.execvp(sys.argv[1], sys.argv[1:])
except OSError as error:
    print(sys.argv[1], error.strerror, sep=": ", file=sys.stderr)
    sys.exit(127 if isinstance(error, FileNotFoundError) else 126)
"""
"""Does what `env --default-signal` does, with the same exit codes"""
REPEAT_SECONDS = 0.05


@contextmanager
def ended_by_signals() -> Iterator[None]:
    """Treat SIGTERM and SIGHUP as SIGINT, which asyncio turns into a cancellation: `timeout`, CI systems and closed terminals send them."""
    with _handled_by(_interrupt, signal.SIGTERM, signal.SIGHUP), _lost_interrupts_repeated():
        yield


@contextmanager
def _lost_interrupts_repeated() -> Iterator[None]:
    """Python drops the exception of a finalizer, also a KeyboardInterrupt. Source: the data model, `object.__del__`."""
    former_hook = sys.unraisablehook
    timers: list[threading.Timer] = []

    def repeat(unraisable: sys.UnraisableHookArgs) -> None:
        if not isinstance(unraisable.exc_value, KeyboardInterrupt):
            former_hook(unraisable)
            return
        timer = threading.Timer(REPEAT_SECONDS, _signal_main_thread)  # a signal sent from this hook would be dropped too
        timers.append(timer)
        timer.start()

    sys.unraisablehook = repeat
    try:
        yield
    finally:
        sys.unraisablehook = former_hook
        pending = [timer for timer in timers if timer.is_alive()]
        for timer in pending:
            timer.cancel()
        if pending:
            raise KeyboardInterrupt


def _signal_main_thread() -> None:
    number = signal.SIGTERM if signal.getsignal(signal.SIGINT) == signal.SIG_IGN else signal.SIGINT
    signal.pthread_kill(threading.main_thread().ident or 0, number)


@contextmanager
def _handled_by(replacement: Callable[[int, FrameType | None], None], *numbers: signal.Signals) -> Iterator[None]:
    wanted = [number for number in numbers if signal.getsignal(number) != signal.SIG_IGN]  # nohup ignores one
    known = {number: signal.signal(number, replacement) for number in wanted}
    try:
        yield
    finally:
        for number, handler in known.items():
            signal.signal(number, handler)


def _interrupt(number: int, frame: FrameType | None) -> None:
    if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:  # as in the background of a script
        raise KeyboardInterrupt
    signal.raise_signal(signal.SIGINT)


class Interruptions:
    """Notes Ctrl-C, SIGTERM and SIGHUP during work that has to reach its end."""

    def __init__(self) -> None:
        self._count = 0

    def has_any(self) -> bool:
        """Whether a signal has arrived."""
        return self._count > 0

    def arrives_within(self, seconds: float) -> bool:
        """Wait for a further signal, and return whether one has arrived."""
        count = self._count
        return bool(poll(lambda: self._count > count, seconds, 0.1))

    @contextmanager
    def deferred(self, notice: str) -> Iterator[None]:
        """Answer these signals with a notice. Progress output can't fail, since they also end the terminal or the pipe's reader."""
        output = UnfailingOutput(sys.stderr.fileno())

        def note(number: int, frame: FrameType | None) -> None:
            self._count += 1
            output.write(f"{notice}\n")

        with _handled_by(note, signal.SIGINT, signal.SIGTERM, signal.SIGHUP), redirect_stderr(output):
            yield


class UnfailingOutput(io.StringIO):
    """Writes to a descriptor, or else to the terminal. It has no buffer, which a signal handler could not enter safely."""

    def __init__(self, descriptor: int) -> None:
        super().__init__()
        self._descriptor = descriptor

    def fileno(self) -> int:
        """Return the descriptor."""
        return self._descriptor

    def write(self, text: str) -> int:
        """Write text, or drop it."""
        data = text.encode(errors="replace")
        try:
            os.write(self._descriptor, data)
        except OSError:
            with suppress(OSError), open("/dev/tty", "wb", buffering=0) as terminal:
                terminal.write(data)
        return len(text)


def become(command: Sequence[str]) -> NoReturn:
    """Run a program in place of this one: its terminal, its signals and its exit code are the user's. Raises OSError."""
    sys.stdout.flush()
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores it, and what it starts would, too
    os.execvp(command[0], list(command))


def become_inside(entry: Sequence[str], command: Sequence[str]) -> NoReturn:
    """Run a command behind another one that enters a node: what the terminal's keys send is for the command alone.

    nsenter(1) waits for it in the same process group and would end by Ctrl-C while the command goes on. Source: env(1), --default-signal.
    """
    keys = [number for number in (signal.SIGINT, signal.SIGQUIT) if signal.getsignal(number) != signal.SIG_IGN]
    for number in keys:
        signal.signal(number, signal.SIG_IGN)
    env = ["env", *(f"--default-signal={number.name.removeprefix('SIG')}" for number in keys), "--"]
    if programs.run([*env, "true"], timeout=programs.GENEROUS_SECONDS, check=False).returncode:  # BusyBox's, or an early one of uutils
        env = [sys.executable, "-I", "-S", "-c", LIKE_ENV.format(numbers=list(map(int, (*keys, signal.SIGPIPE, signal.SIGXFSZ))))]
    become([*entry, *env, *command])
