"""The agent's pods in the container runtime, and their cgroups. A pod is the agent's if it has a directory or a log below its root."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import TypeVar

from moorings_core.clusters.install.install_checks import InstallRefused
from moorings_core.config.backends import create
from moorings_core.kubernetes.cri.orphaned_sandboxes import shims
from moorings_core.kubernetes.kubelet import cgroup_drivers
from moorings_core.kubernetes.kubelet.cgroups import PodCgroups
from moorings_core.kubernetes.kubelet.pod_logs.log_paths import LOGS
from moorings_core.kubernetes.kubelet.qos_cpu_shares import KUBEPODS
from moorings_core.ports.cleanup import Removal
from moorings_core.ports.cluster import RuntimeConfig
from moorings_core.ports.losses import ObjectName
from moorings_core.ports.runtime import Features, Runtime, RuntimeContext, RuntimeUnreachable, SandboxState

from .installed import Installed

GRACE_SECONDS = 10.0
T = TypeVar("T")


def runtime_features(installed: Installed) -> Features | None:
    """Return what the runtime says of itself; None if it is gone with all its pods. Raises InstallRefused."""
    try:
        return _with_runtime(installed, lambda runtime: runtime.features())
    except RuntimeUnreachable:
        if shims(installed.runtime_socket):
            raise InstallRefused(f"pods are running, but nothing answers on {installed.runtime_socket}: start containerd first") from None
        return None


def pod_names(installed: Installed) -> list[ObjectName]:
    """Return the pods that `remove_pods` removes."""
    uids = _own_uids(installed.root)
    sandboxes = _with_runtime(installed, lambda runtime: runtime.sandboxes())
    return sorted({ObjectName("Pod", sandbox.namespace, sandbox.name) for sandbox in sandboxes if sandbox.uid in uids})


def remove_pods(installed: Installed) -> list[Removal]:
    """Return one step for all pods, which stop side by side."""
    uids = _own_uids(installed.root)
    sandboxes = [sandbox for sandbox in _with_runtime(installed, lambda runtime: runtime.sandboxes()) if sandbox.uid in uids]
    names = ", ".join(sorted({f"{sandbox.namespace}/{sandbox.name}" for sandbox in sandboxes}))

    async def remove_all(runtime: Runtime) -> None:
        await asyncio.gather(*(_remove(runtime, sandbox) for sandbox in sandboxes))

    return [Removal(f"stop and remove the pods {names}", partial(_with_runtime, installed, remove_all))] if sandboxes else []


def remove_mirrors(installed: Installed) -> None:
    """Remove the hosts.toml files that the agent has written."""
    _with_runtime(installed, lambda runtime: runtime.use_mirrors({}))


def remove_cgroups(installed: Installed, *, systemd: bool) -> list[Removal]:
    """Return the removal of `kubepods`, or only of the agent's pods in it if it has others."""
    driver = cgroup_drivers.driver(installed.cgroup, systemd=systemd)
    cgroups = PodCgroups(driver)
    present = cgroups.leftovers()
    own = present & _own_uids(installed.root)
    if present - own:
        return [Removal(f"remove the cgroup of pod {uid}", partial(cgroups.remove, uid)) for uid in sorted(own)]
    path = driver.path(KUBEPODS)

    def remove_all() -> None:
        for uid in own:
            cgroups.remove(uid)
        driver.remove(path)

    exists = any((hierarchy / path.lstrip("/")).is_dir() for hierarchy in cgroup_drivers.hierarchies())
    return [Removal(f"remove the cgroup {path}", remove_all)] if exists else []


async def _remove(runtime: Runtime, sandbox: SandboxState) -> None:
    running = [container for container in await runtime.containers(sandbox.uid) if container.state == "running"]
    await asyncio.gather(*(runtime.stop_container(container.id, GRACE_SECONDS) for container in running))
    await runtime.stop_sandbox(sandbox.id)
    await runtime.remove_sandbox(sandbox.id)


def _own_uids(root: Path) -> set[str]:
    return {path.name.rpartition("_")[2] for directory in ("pods", LOGS) for path in (root / directory).glob("*")}


def _with_runtime(installed: Installed, work: Callable[[Runtime], Awaitable[T]]) -> T:
    async def connected() -> T:
        runtime = create("runtime", RuntimeConfig().backend, RuntimeContext(installed.runtime_socket), {})
        try:
            return await work(runtime)
        finally:
            await runtime.close()

    return asyncio.run(connected())
