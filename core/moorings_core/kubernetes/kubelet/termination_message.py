"""Termination messages: from a terminated container's file, or the end of its log with terminationMessagePolicy FallbackToLogsOnError."""

import asyncio
import os
from collections.abc import MutableMapping
from pathlib import Path

from moorings_core.ports.objects import Object

from .containers import container_named
from .pod_logs.read_logs import parse_line
from .runtime_pod_status import ContainerRun, RuntimePodStatus

# Bytes and lines that count, as upstream has them.
MAX_FILE = 4096
MAX_LOG = 2048
MAX_LOG_LINES = 80


async def read_termination_messages(
    pod: Object, observed: RuntimePodStatus, files: Path, logs: Path, messages: MutableMapping[str, str]
) -> None:
    """Add the messages of containers that have ended to messages, by container id; files and logs are the pod's directories."""
    runs = [run for found in observed.runs.values() for run in found]
    for run in runs:
        if run.exited and run.state.id not in messages:
            messages[run.state.id] = await asyncio.to_thread(_message, pod, run, files, logs)
    for forgotten in messages.keys() - {run.state.id for run in runs}:
        del messages[forgotten]


def _message(pod: Object, run: ContainerRun, files: Path, logs: Path) -> str:
    place = f"{run.state.name}/{run.state.attempt}"
    text = _end_of(files / place, MAX_FILE)
    container = container_named(pod, run.state.name) or {}
    if text or run.detail.exit_code == 0 or container.get("terminationMessagePolicy") != "FallbackToLogsOnError":
        return text.decode(errors="replace")
    lines = [p for line in _end_of(logs / f"{place}.log", 4 * MAX_LOG).split(b"\n") if (p := parse_line(line))]
    return b"".join(said + b"\n" * whole for _, whole, said in lines[-MAX_LOG_LINES:])[-MAX_LOG:].decode(errors="replace")


def _end_of(file: Path, size: int) -> bytes:
    try:
        with file.open("rb") as opened:
            opened.seek(max(opened.seek(0, os.SEEK_END) - size, 0))
            return opened.read(size)
    except FileNotFoundError:
        return b""
