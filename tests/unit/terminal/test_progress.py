"""Progress output on a terminal, and without one."""

import os
import pty
import subprocess
import sys

import pytest

from moorings_core.base.terminal.progress import step

STEP = "from moorings_core.base.terminal.progress import step\nwith step('network'):\n    pass\n"


def on_terminal(kind: str) -> str:
    """Return what a step writes on a terminal of this TERM."""
    ours, theirs = pty.openpty()
    subprocess.run([sys.executable, "-c", STEP], stderr=theirs, env=os.environ | {"TERM": kind}, check=True, timeout=60)
    os.close(theirs)
    written = os.read(ours, 4096).decode()
    os.close(ours)
    return written


def test_a_step_turns_on_a_terminal_until_its_line_is_written() -> None:
    spinner, line = on_terminal("xterm").split("\r\x1b[K")
    assert spinner.startswith("\r| network")
    assert line.startswith("network  ") and line.endswith(" s\r\n")


def test_a_step_is_one_plain_line_elsewhere() -> None:
    piped = subprocess.run([sys.executable, "-c", STEP], capture_output=True, text=True, check=True, timeout=60).stderr
    for written in (on_terminal("dumb"), piped):
        assert written.startswith("network  ") and "\x1b" not in written


@pytest.mark.parametrize(("error", "outcome"), [(OSError, "failed"), (KeyboardInterrupt, "interrupted")])
def test_a_step_that_ends_early_says_why(capsys, error, outcome):
    with pytest.raises(error), step("network"):
        raise error
    assert f" {outcome} after " in capsys.readouterr().err
