"""`moorings exec` for pods."""

from __future__ import annotations

import os
import subprocess
import threading
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base import programs
from moorings_core.base.terminal.signals import ended_by_signals
from moorings_labs import endpoints, name_grammar, pod_selection
from moorings_labs.lab import Lab
from moorings_labs.node import container_exec
from moorings_labs.node.container_exec import Container


def find(lab: Lab, text: str, namespace: str, container: str) -> Container | None:
    """Return the container that a text means, or None for a bare name that no pod has. Raises LabError."""
    if not name_grammar.parse(text) and not endpoints.pods(lab, name=text):
        return None
    pod = pod_selection.pod(lab, text, namespace)
    return pod_selection.container(lab, pod.name, pod.namespace, container)


def run(container: Container, command: Sequence[str]) -> int:
    """Run a command with this process' input and output, and return its exit code."""
    terminal = all(map(os.isatty, (0, 1, 2)))
    with ended_by_signals(), container_exec.launch(container, command, terminal=terminal) as start:
        if terminal:
            return programs.run(start.words, stdin=None, stdout=None, stderr=None, timeout=programs.NO_LIMIT, check=False).returncode
        return _through_pipes(start.words)


def _through_pipes(words: list[str]) -> int:
    """The runtime would give the user's redirected files to the container's user. Source: crun, container.c, maybe_chown_std_streams."""
    stdin, to_stdin = os.pipe()
    from_stdout, stdout = os.pipe()
    from_stderr, stderr = os.pipe()
    process = subprocess.Popen(words, stdin=stdin, stdout=stdout, stderr=stderr)
    for descriptor in (stdin, stdout, stderr):
        os.close(descriptor)
    _start_copying(os.dup(0), to_stdin)
    for output in (_start_copying(from_stdout, os.dup(1)), _start_copying(from_stderr, os.dup(2))):
        output.join()
    return process.wait()


def _start_copying(source: int, target: int) -> threading.Thread:
    def copy() -> None:
        with suppress(OSError), open(source, "rb") as reader, open(target, "wb") as writer:
            while data := reader.read1():
                writer.write(data)
                writer.flush()

    thread = threading.Thread(target=copy, daemon=True)
    thread.start()
    return thread
