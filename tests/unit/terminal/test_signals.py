"""SIGTERM interrupts a command at any moment."""

import subprocess
import sys

import pytest

SIGNAL_IN_FINALIZER = """
import signal, sys, threading
from moorings_core.base.terminal.signals import ended_by_signals

class Interrupted:
    def __del__(self):
        signal.raise_signal(signal.SIGTERM)

class Broken:
    def __del__(self):
        raise ValueError("another error")

signal.signal(signal.SIGINT, getattr(signal, sys.argv[1]))
try:
    with ended_by_signals():
        Broken()
        Interrupted()
        threading.Event().wait(float(sys.argv[2]))
except KeyboardInterrupt:
    sys.exit(130)
"""


@pytest.mark.parametrize("ctrl_c", ["default_int_handler", "SIG_IGN"])
@pytest.mark.parametrize("remaining_seconds", ["0", "600"])
def test_a_signal_during_a_finalizer_is_not_lost(ctrl_c, remaining_seconds):
    command = [sys.executable, "-c", SIGNAL_IN_FINALIZER, ctrl_c, remaining_seconds]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert done.returncode == 130
    assert "KeyboardInterrupt" not in done.stderr
    assert "ValueError: another error" in done.stderr
