"""The tutorials' commands run as written, in an empty directory, and print what the pages show."""

import contextlib
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from moorings_labs.pytest_plugin import Watchdog
from tests.support.tutorial_pages import FOLDER, matches, outputs_of, script_of, steps_of

SECONDS = 1500
LAB_IN_PAGES = r"\btour\b"

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(SECONDS + 120)]


@pytest.fixture
def lab_name():
    """A name in place of the pages' own, which a reader's lab may have. The lab is deleted even if the tutorial stops halfway."""
    name = f"tour{os.getpid()}"
    watchdog = Watchdog(name)
    yield name
    watchdog.act()


def run(script, directory, transcript):
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "PYTHONPATH", "MOORINGS_UP_"))}
    environment["PATH"] = f"{Path(sys.executable).parent}:{environment['PATH']}"
    environment["KUBECONFIG"] = str(transcript.with_name("kubeconfig"))
    environment["MOORINGS_LAB_EGRESS"] = "closed"
    with transcript.open("w") as output:
        shell = subprocess.Popen(
            ["bash", "-c", script], cwd=directory, env=environment, stdin=subprocess.DEVNULL, stdout=output, start_new_session=True
        )
    try:
        shell.wait(SECONDS)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGTERM)  # background jobs of a tutorial that has failed
    return shell.returncode


@pytest.mark.parametrize(
    "page",
    [
        "getting-started",
        "swap-backends",
        "network-test",
        pytest.param("create-a-cluster", marks=pytest.mark.cloud_labs),
        pytest.param("recover-a-cluster", marks=[pytest.mark.cloud_labs, pytest.mark.full_setup]),
    ],
)
def test_the_commands_print_what_the_page_shows(page, lab_name, tmp_path):
    steps = steps_of(re.sub(LAB_IN_PAGES, lab_name, (FOLDER / f"{page}.md").read_text()))
    directory = tmp_path / "work"
    directory.mkdir()
    transcript = tmp_path / "transcript.txt"
    exit_code = run(script_of(steps), directory, transcript)
    outputs = outputs_of(transcript.read_text())
    differences = [
        f"$ {step.command}\nthe page shows:\n{step.output}it printed:\n{output}"
        for step, output in zip(steps, outputs, strict=False)
        if not matches(step.output, output)
    ]
    assert not differences, "\n".join(differences)
    assert (exit_code, len(outputs)) == (0, len(steps)), transcript.read_text()
