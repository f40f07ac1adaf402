"""Progress output: a spinner while a step runs on a terminal, one plain line with its duration at the end, always on stderr."""

import itertools
import os
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

WIDTH = 56
TURN_SECONDS = 0.1
CLEAR_LINE = "\r\x1b[K"
"""Source: console_codes(4), CSI K"""


@contextmanager
def step(text: str) -> Iterator[None]:
    """Show that a step runs, and how long it took; one that fails says so and passes its error on."""
    started = time.monotonic()
    try:
        with _spinner(text):
            yield
    except BaseException as error:
        outcome = "failed" if isinstance(error, Exception | SystemExit) else "interrupted"
        _line(text, f"{outcome} after {time.monotonic() - started:.2f} s")
        raise
    _line(text, f"{time.monotonic() - started:6.2f} s")


def say(text: str) -> None:
    """Print a line between the steps."""
    sys.stderr.write(f"{text}\n")


def _line(text: str, result: str) -> None:
    sys.stderr.write(f"{text:<{WIDTH}}{result}\n")
    sys.stderr.flush()


@contextmanager
def _spinner(text: str) -> Iterator[None]:
    """Show a spinner on a terminal. The package rich, which has one, would add 14 MB to the installation."""
    if not sys.stderr.isatty() or os.environ.get("TERM", "dumb") == "dumb":
        yield
        return
    done = threading.Event()
    turning = threading.Thread(target=_turn, args=(text, done), daemon=True)
    turning.start()
    try:
        yield
    finally:
        done.set()
        turning.join()


def _turn(text: str, done: threading.Event) -> None:
    for mark in itertools.cycle("|/-\\"):
        sys.stderr.write(f"\r{mark} {text}")
        sys.stderr.flush()
        if done.wait(TURN_SECONDS):
            sys.stderr.write(CLEAR_LINE)
            return
