"""What the writers share: their arguments, the release's commands, and copying."""

import importlib
import json
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

RELEASE = sys.argv[1]
OUTPUT = Path(sys.argv[2])
SCRATCH = OUTPUT.parent
MOORINGS = (sys.executable, "-m", "moorings_core.cli")
WAIT_SECONDS = 300


def since(release: str) -> bool:
    """Whether the running release is this one or a later one."""
    return [*map(int, RELEASE.split("."))] >= [*map(int, release.split("."))]


def module(*names: str) -> ModuleType:
    """Import a module that has had several names, of which the running release has one. The newest name comes first."""
    for name in names[:-1]:
        try:
            return importlib.import_module(name)
        except ModuleNotFoundError as error:
            if not f"{name}.".startswith(f"{error.name}."):
                raise
    return importlib.import_module(names[-1])


def run(*words: object, stdin: str = "") -> str:
    """Run a command to its end and return its output. Its errors go to ours."""
    command = [str(word) for word in words]
    return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, timeout=WAIT_SECONDS, check=True).stdout


def until(what: str, condition: Callable[[], Any]) -> Any:
    """Wait until a condition holds, and return what it gave."""
    deadline = time.monotonic() + WAIT_SECONDS
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(what)
        time.sleep(0.2)
    return found


def free_port() -> int:
    """Return a port of loopback that nothing listens on."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def place(name: str) -> Path:
    """Return the path of SAMPLE/FILE in the output, whose directory then exists."""
    file = OUTPUT / name
    file.parent.mkdir(parents=True, exist_ok=True)
    return file


def copy(source: Path, target: str, *patterns: str) -> None:
    """Copy the files below a directory that match the patterns to SAMPLE or SAMPLE/DIRECTORY. Each pattern has to match."""
    for pattern in patterns:
        found = [path for path in source.glob(pattern) if path.is_file()]
        if not found:
            raise FileNotFoundError(source / pattern)
        for file in found:
            shutil.copyfile(file, place(f"{target}/{file.relative_to(source)}"))


def save_json(name: str, value: object) -> None:
    """Write what the release has stored in an API or a cloud, and so in no file of its own, to SAMPLE/FILE."""
    place(name).write_text(json.dumps(value, indent=1) + "\n")
