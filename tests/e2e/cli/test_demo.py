"""What `make demo` runs after set-up, on a lab of its own, twice: the second time on the lab that is there."""

import os
import signal
import subprocess
import sys

import pytest

from moorings_labs.cluster import run
from moorings_labs.pytest_plugin import Watchdog

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]


def test_the_demo_shows_what_it_says_and_can_be_run_again():
    name = f"d{os.getpid()}"
    watchdog = Watchdog(name)
    try:
        for _ in range(2):
            done = run([sys.executable, "-m", "moorings_labs.demo"], env={"MOORINGS_LAB_NAME": name}, timeout=120)
            assert done.stdout == ""
            assert "requests, none failed" in done.stderr
            assert done.stderr.count("the volume holds") == 2
            assert done.stderr.endswith(f"and when you are done:\n  moorings down {name}\n")
    finally:
        run([sys.executable, "-m", "moorings_core.cli", "down", name], check=False)
        watchdog.dismiss()


def test_after_ctrl_c_the_demo_says_that_its_lab_stays():
    name = f"d{os.getpid()}-c"
    moorings = [sys.executable, "-m", "moorings_core.cli"]
    watchdog = Watchdog(name)
    try:
        with subprocess.Popen([*moorings, "demo", "--name", name], stderr=subprocess.PIPE, text=True, process_group=0) as demo:
            assert any("pods run on all three nodes" in line for line in demo.stderr)
            os.killpg(demo.pid, signal.SIGINT)  # as a terminal does
            rest = demo.stderr.read()
        assert demo.returncode == 130
        assert f"`moorings down {name}` deletes it" in rest
        assert run([*moorings, "status", name, "-o", "name"]).stdout.count("node-") == 3
    finally:
        run([*moorings, "down", name], check=False)
        watchdog.dismiss()
