"""Runs a command in a container through its node's OCI runtime, which needs neither the network nor the agent.

The command gets the user, environment and rights of the container's first process, as with CRI's Exec.
Source: runc-exec(8); containerd, pkg/cri/server/container_execsync.go and pkg/process/init.go (RuncRoot).
"""

import json
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from moorings_core.base import patience, programs
from moorings_core.ports.errors import MooringsError
from moorings_labs.host import oci_runtime
from moorings_labs.layout import Layout
from moorings_labs.outcomes import CommandTimeout, Outcome

from . import node_namespaces, node_processes
from .sandboxes import BUNDLES, CRI

RUNTIME_STATE = "/run/containerd/runc/k8s.io"
SCRATCH = "run/containerd"


class NotStarted(MooringsError):
    """The container does not run, or does not have the program."""


@dataclass(frozen=True, slots=True)
class Container:
    """A running container."""

    layout: Layout
    node: str
    id: str
    title: str
    process: dict[str, Any]
    """of its OCI configuration"""


@dataclass(frozen=True, slots=True)
class Launch:
    """The machine's command that runs another one in a container."""

    words: list[str]
    pid_file: Path
    """exists once the inner command has been started"""


def containers(layout: Layout, node: str, namespace: str, pod: str) -> dict[str, Container]:
    """Return a pod's running containers by name."""
    wanted = {f"{CRI}container-type": "container", f"{CRI}sandbox-namespace": namespace, f"{CRI}sandbox-name": pod}
    found = {}
    for file in _root(layout, node).glob(f"{BUNDLES.lstrip('/')}/*/config.json"):
        with suppress(OSError, ValueError):  # being written or removed
            spec = json.loads(file.read_bytes())
            annotations = spec.get("annotations", {})
            if wanted.items() <= annotations.items():
                name = annotations[f"{CRI}container-name"]
                found[name] = Container(layout, node, file.parent.name, f"{namespace}/pod/{pod}", spec["process"])
    return found


def run(container: Container, command: Sequence[str], stdin: str, timeout: float) -> Outcome:
    """Run a command to its end. Raises NotStarted, CommandTimeout, NodeError."""
    title = ["exec", container.title, "--", *command]
    with launch(container, command) as start:
        try:
            done = patience.run(start.words, timeout, stdin)
        except subprocess.TimeoutExpired as error:
            raise CommandTimeout(title, timeout, error.stdout, error.stderr) from None
        if done.returncode and not start.pid_file.exists():
            raise NotStarted(f"cannot start {command[0]} in {container.title}: {done.stderr.strip()}")
    return Outcome(title, done.returncode, done.stdout, done.stderr)


@contextmanager
def launch(container: Container, command: Sequence[str], *, terminal: bool = False) -> Iterator[Launch]:
    """Prepare a command. If the block raises, the command's process group is killed. Raises NodeError."""
    entry = node_namespaces.enter(container.layout, container.node)
    root = _root(container.layout, container.node)
    with tempfile.TemporaryDirectory(dir=root / SCRATCH, prefix="exec-", ignore_cleanup_errors=True) as folder:
        Path(folder, "process.json").write_text(json.dumps(container.process | {"args": list(map(str, command)), "terminal": terminal}))
        in_node = Path("/", SCRATCH, Path(folder).name)
        flags = [f"--process={in_node}/process.json", f"--pid-file={in_node}/pid"]
        start = Launch([*entry, oci_runtime.PLACE, f"--root={RUNTIME_STATE}", "exec", *flags, container.id], Path(folder, "pid"))
        try:
            yield start
        except BaseException:
            with suppress(OSError, ValueError):  # it has not started
                group = _group_of(root, int(start.pid_file.read_text()))
                programs.run([*entry, "sh", "-c", f"kill -9 -{group}"], timeout=programs.GENEROUS_SECONDS, check=False)
            raise


def _group_of(root: Path, pid: int) -> int:
    """Both runtimes start a session, but with crun the command does not lead it. Source: proc(5), /proc/PID/stat."""
    with suppress(OSError):
        group = int((root / f"proc/{pid}/stat").read_text().rpartition(")")[2].split()[2])
        if group > 1:  # to kill(1), the others mean the caller's group and all processes
            return group
    return pid


def _root(layout: Layout, node: str) -> Path:
    return Path(f"/proc/{node_processes.first_process(layout, node)}/root")
