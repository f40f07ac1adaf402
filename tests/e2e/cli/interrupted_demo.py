"""Presses Ctrl-C in `moorings demo`."""

import os
import signal
import subprocess
import sys


def interrupted_demo(*arguments, after):
    """Interrupt the demo once it has printed a text, and return what it says afterwards."""
    command = [sys.executable, "-m", "moorings_core.cli", "demo", *arguments]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, process_group=0) as demo:
        assert any(after in line for line in demo.stderr)
        os.killpg(demo.pid, signal.SIGINT)  # as a terminal does
        said = demo.stderr.read()
    assert demo.returncode == 130, said
    return said
