"""Has a running node start its server or agent from this installation.

The node's PID 1 keeps the path of the Python that started the lab, and can't be replaced without ending the pods. If that is another
virtual environment, a script that runs this Python is mounted on the path. Only the node sees it, and only until it is powered off.
"""

import json
import os
import shlex
import subprocess
import sys
from functools import partial
from pathlib import Path

from moorings_core.base import atomic_files, patience
from moorings_core.kernel import mounts

from . import node_namespaces, node_processes
from .node_files import NodePlan

SCRIPT = "python"
PRINT_STAMP = "from moorings_core.clusters.restarts import code_stamp; print(code_stamp.installed())"
ANSWER_SECONDS = 30.0


class OtherInstallation(node_namespaces.NodeError):
    """A node would start other code until it is powered off."""


def adopt(plan: NodePlan, program: str, stamp: str) -> None:
    """Make sure that the next start of a program runs the code with a stamp. Blocks. Raises OtherInstallation, NodeError."""
    python = _python_of(plan, program)
    first = node_processes.first_process(plan.layout, plan.node.name)
    try:
        if _stamp_behind(plan, python) == stamp:
            return
        mounts.call_in(f"/proc/{first}/ns/mnt", partial(_redirect, python, plan.root.resolve() / SCRIPT))
        if _stamp_behind(plan, python) == stamp:
            return
    except (OSError, subprocess.TimeoutExpired) as error:
        raise OtherInstallation(f"{plan.node.name} starts its {program} with {python}: {error}") from error
    raise OtherInstallation(f"{plan.node.name} starts its {program} with {python}, which is missing or has other code")


def _python_of(plan: NodePlan, program: str) -> Path:
    children = json.loads((plan.root / "init.json").read_text())["children"]
    return next(Path(child["command"][0]) for child in children if child["name"] == program)


def _stamp_behind(plan: NodePlan, python: Path) -> str:
    first = node_processes.first_process(plan.layout, plan.node.name)
    variables = dict(entry.split(b"=", 1) for entry in node_processes.environment(first) if b"=" in entry)
    command = [*node_namespaces.enter(plan.layout, plan.node.name), str(python), "-P", "-c", PRINT_STAMP]
    return patience.run(command, ANSWER_SECONDS, env=variables).stdout.strip()


def _redirect(python: Path, script: Path) -> None:
    """Runs in the node's mount namespace. A Python outside of a virtual environment stays: this one may be a link to it."""
    if script.exists() and python.exists() and python.samefile(script):
        mounts.unmount(python, detach=True)
    is_virtual = (python.parents[1] / "pyvenv.cfg").exists()
    if is_virtual and not os.path.samefile(python.parent, os.path.dirname(sys.executable)):
        atomic_files.write(script, f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n'.encode())
        script.chmod(0o755)
        mounts.cover(script, python)
