"""Runs on the systemd machine: makes a pod's sandbox and container with the agent's own code, and prints what the machine has of them."""

import asyncio
import json
import sys
from pathlib import Path

from moorings_core.kubernetes.cri.remote_runtime import CriRuntime
from moorings_core.kubernetes.kubelet.cgroup_drivers import CONTROL, ROOT, driver
from moorings_core.kubernetes.kubelet.cgroups import PodCgroups
from moorings_core.ports.runtime import POD_UID, ContainerSpec, Namespaces, Resources, SandboxSpec
from moorings_labs.image.image_archive import DEMO

UID = "11aa-22bb"
RESOURCES = {"requests": {"cpu": "500m"}, "limits": {"cpu": "1500m", "memory": "64Mi"}}
POD = {
    "metadata": {"name": "p", "namespace": "n", "uid": UID},
    "spec": {"containers": [{"name": "main", "image": DEMO, "resources": RESOURCES}]},
}


def limits(path: str) -> dict[str, str]:
    """Return what the kernel has for a cgroup."""
    files = ("cpu.shares", "cpu.weight", "cpu.cfs_quota_us", "cpu.max", "memory.limit_in_bytes", "memory.max")
    places = [ROOT / path.lstrip("/"), *(ROOT / name / path.lstrip("/") for name in ("cpu", "memory"))]
    return {file: (place / file).read_text().strip() for place in places for file in files if (place / file).exists()}


async def main(socket: str, logs: str) -> None:
    """Make, look, remove, look."""
    runtime = CriRuntime(Path(socket))
    features = await runtime.features()
    cgroups = PodCgroups(driver("", systemd=features.systemd_cgroups))
    labels, parent = {POD_UID: UID}, cgroups.parent(POD)
    shell = SandboxSpec(
        name="p", namespace="n", uid=UID, attempt=0, hostname="", log_directory=logs, dns=((), (), ()), labels=labels, annotations={},
        cgroup_parent=parent, namespaces=Namespaces(network="node"),
    )  # fmt: skip
    sandbox = await runtime.run_sandbox(shell)
    cgroups.weights.count(POD)
    cgroups.limit(POD)
    spec = ContainerSpec(
        name="main", attempt=0, image=DEMO, command=("sleep", "100"), args=(), working_dir="", environment=(), mounts=(), labels=labels,
        annotations={}, log_path="main.log", namespaces=shell.namespaces, resources=Resources(oom_score_adj=-997),
    )  # fmt: skip
    made = await runtime.create_container(sandbox, spec, shell)
    await runtime.start_container(made)
    score = await runtime.exec(made, ["cat", "/proc/1/oom_score_adj"], 60)
    own = sorted({path.name for place in (ROOT, *ROOT.iterdir()) for path in (place / parent.lstrip("/")).glob("*.scope")})
    found = {
        "parent": parent,
        "scopes": own,
        "ids": sorted([sandbox, made]),
        "pod": limits(parent),
        "score": int(score.stdout),
        "class": limits(str(Path(parent).parent)),
        "known": [*cgroups.leftovers()],
    }
    await runtime.stop_sandbox(sandbox)
    await runtime.remove_sandbox(sandbox)
    cgroups.remove(UID)
    found["left"] = [*cgroups.leftovers(), *(p.name for p in CONTROL.glob("*-pod*"))]
    await runtime.close()
    print(json.dumps(found))


asyncio.run(main(*sys.argv[1:]))
