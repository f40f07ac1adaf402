"""One shim for all pods of a node, in place of one for each. Killing it would end them all, so orphans are deleted one by one.

Source: containerd's runtime/v2/README.md (delete) and runc/manager (groupLabels); docs/cri/config.md, pod_annotations.
"""

import re
from dataclasses import replace
from pathlib import Path

from moorings_core.ports.runtime import SHIM_GROUP, SandboxSpec

from .containerd_settings import NAMESPACE
from .ctr import ctr
from .orphaned_sandboxes import LOST_TASK, PROC, Shim, is_sandbox, running_shims

EXCLUSIVE = ("RunPodSandbox", "StopPodSandbox", "RemovePodSandbox")
"""Calls that take turns: the shim starts with its first sandbox and ends with its last, and a sandbox that joins just then fails"""
_ENDED = re.compile(r"failed to create containerd task: .*(dial unix|shim socket|existing socket|ttrpc: closed|reset by peer|broken pipe)")


def has_ended_early(error: Exception) -> bool:
    """Whether an error says that a shim ended while a task joined it, so that the task's program has not run.

    Turns can't prevent that. On a busy machine containerd starts further shims (see `sandboxes`), each of which ends with its last
    container and deletes the socket that all of them share. Source: runtime/v2/runc/task/service.go, NewTaskService and Shutdown.
    """
    return _ENDED.search(str(error)) is not None


def joined(spec: SandboxSpec) -> SandboxSpec:
    """Return a sandbox that asks for the shim of its runtime handler. Without effect unless containerd passes the annotation on."""
    return replace(spec, annotations={**spec.annotations, SHIM_GROUP: f"pods-{spec.handler}"})


def sandboxes(socket: Path) -> list[Shim]:
    """Return an entry for each sandbox that has a bundle, and the shims that have no process left.

    A shim's arguments name only its first sandbox, which may be gone. There can be several: a shim that is not connected to within
    0.1 s is replaced for later containers. Source: runtime/v2/shim, CanConnect.
    """
    shims = [shim for shim in running_shims(socket) if shim.namespace == NAMESPACE]
    bundles = [bundle for shim in shims[:1] for bundle in shim.bundle.parent.glob("[!.]*") if is_sandbox(bundle)]
    return [*(replace(shims[0], id=bundle.name, bundle=bundle, shared=True) for bundle in bundles), *filter(_is_empty, shims)]


def _is_empty(shim: Shim) -> bool:
    try:
        return not any((task / "children").read_text() for task in (PROC / f"{shim.pid}/task").iterdir())
    except OSError:
        return False


def delete_lost_task(socket: Path, message: str) -> None:
    """Kill and delete the task that an error of containerd names. Raises RuntimeFailure."""
    if found := re.search(rf"{LOST_TASK} (\w+)", message):
        ctr(socket, "tasks", "delete", "--force", found[1])
