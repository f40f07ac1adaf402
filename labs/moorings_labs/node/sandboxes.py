"""The pod sandboxes that run on a lab's node, read from containerd's bundles.

No process of the node is asked, so this works while the node is frozen or cut off, and for images without a shell.
Source: containerd, runtime/v2/README.md (bundles) and pkg/cri/annotations; OCI runtime-spec, config-linux.md.
"""

import json
import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.kernel.namespaces import is_netns
from moorings_labs.host import cgroups, process_tree
from moorings_labs.image.golden_image import STATE
from moorings_labs.layout import Layout
from moorings_labs.rootless import mode as rootless

from . import node_processes

BUNDLES = f"{STATE}/io.containerd.runtime.v2.task/k8s.io"
CRI = "io.kubernetes.cri."
CSI_VOLUMES = "kubernetes.io~csi"


@dataclass(frozen=True, slots=True)
class Sandbox:
    """A running pod. Paths are the machine's, and end with the sandbox."""

    namespace: str
    name: str
    pid: int
    """the machine's ID of the pause process"""
    netns: str
    """empty with hostNetwork; unlike /proc/PID/ns/net it can't come to mean another namespace"""
    resolv_conf: Path | None
    hosts_file: Path | None
    uid: str = ""
    """of the pod"""


@dataclass(frozen=True, slots=True)
class Container:
    """A running container of a pod."""

    name: str
    cgroup: str
    """below the lab's; "" in a lab without cgroups"""
    pids: tuple[int, ...]
    """at least one"""
    claim_paths: frozenset[str]
    """where it has the volumes of CSI drivers"""


@dataclass(frozen=True, slots=True)
class _Bundle:
    annotations: dict[str, str]
    mounts: dict[str, Path]
    """sources by their place in the container"""
    cgroup: str
    netns: str
    directory: Path


def running(layout: Layout, node: str) -> list[Sandbox]:
    """Return the sandboxes of a node; none if it is off."""
    bundles = _bundles(layout, node)
    mounts: dict[str, dict[str, Path]] = {}
    for bundle in bundles:
        mounts.setdefault(bundle.annotations.get(f"{CRI}sandbox-id", ""), {}).update(bundle.mounts)
    by_inner_pid = _by_inner_pid(layout, node)
    sandboxes: list[Sandbox] = []
    for bundle in bundles:
        if bundle.annotations.get(f"{CRI}container-type") != "sandbox":
            continue
        pids = _processes(layout, bundle, by_inner_pid)
        if pids and (not bundle.netns or is_netns(bundle.netns)):
            files = mounts[bundle.annotations[f"{CRI}sandbox-id"]]
            namespace = bundle.annotations[f"{CRI}sandbox-namespace"]
            name = bundle.annotations[f"{CRI}sandbox-name"]
            uid = bundle.annotations.get(f"{CRI}sandbox-uid", "")
            sandboxes.append(Sandbox(namespace, name, pids[0], bundle.netns, files.get("/etc/resolv.conf"), files.get("/etc/hosts"), uid))
    return sandboxes


def pod_processes(layout: Layout, node: str, uid: str) -> list[int]:
    """Return the processes of a pod, also in a lab without cgroups."""
    bundles = _bundles(layout, node)
    by_inner_pid = _by_inner_pid(layout, node)
    own = [bundle for bundle in bundles if bundle.annotations.get(f"{CRI}sandbox-uid") == uid]
    return [pid for bundle in own for pid in _processes(layout, bundle, by_inner_pid)]


def containers(layout: Layout, node: str, uid: str) -> list[Container]:
    """Return the containers of a pod, without its sandbox."""
    by_inner_pid = _by_inner_pid(layout, node)
    own = {f"{CRI}container-type": "container", f"{CRI}sandbox-uid": uid}
    members = []
    for bundle in _bundles(layout, node):
        if own.items() <= bundle.annotations.items() and (pids := _processes(layout, bundle, by_inner_pid)):
            cgroup = "" if rootless.lacks_cgroups() else bundle.cgroup.removeprefix(f"/{layout.cgroup}/")
            claim_paths = frozenset(os.path.normpath(path) for path, source in bundle.mounts.items() if CSI_VOLUMES in source.parts)
            members.append(Container(bundle.annotations[f"{CRI}container-name"], cgroup, tuple(pids), claim_paths))
    return members


def _by_inner_pid(layout: Layout, node: str) -> dict[int, int]:
    return process_tree.by_inner_pid(node_processes.first_process(layout, node)) if rootless.lacks_cgroups() else {}


def _processes(layout: Layout, bundle: _Bundle, by_inner_pid: dict[int, int]) -> list[int]:
    if bundle.cgroup.startswith(f"/{layout.cgroup}/"):
        return cgroups.members(layout.cgroup, bundle.cgroup.removeprefix(f"/{layout.cgroup}/"))
    try:
        first = by_inner_pid[int((bundle.directory / "init.pid").read_text())]
    except (OSError, ValueError, KeyError):  # it has not started, or has ended
        return []
    return [first, *process_tree.descendants(first)]


def _from_machines_root(layout: Layout, node: str, cgroup: str) -> str:
    """A bare machine has a cgroup namespace of its own."""
    is_inner = cgroup.startswith("/") and not cgroup.startswith(f"/{layout.cgroup}/") and not rootless.lacks_cgroups()
    return f"/{layout.cgroup}/{node}/{cgroups.MACHINE}{cgroup}" if is_inner else cgroup


def _bundles(layout: Layout, node: str) -> list[_Bundle]:
    root = f"/proc/{node_processes.first_process(layout, node)}/root"
    bundles: list[_Bundle] = []
    with suppress(FileNotFoundError, ProcessLookupError):  # the node is off, or has never run a pod
        for name in os.listdir(root + BUNDLES):
            with suppress(OSError, ValueError):  # being written or removed
                spec = json.loads(Path(root + BUNDLES, name, "config.json").read_bytes())
                mounts = {mount["destination"]: Path(root + mount.get("source", "")) for mount in spec.get("mounts", ())}
                netns = next((entry.get("path", "") for entry in spec["linux"]["namespaces"] if entry["type"] == "network"), "")
                bundles.append(
                    _Bundle(
                        spec.get("annotations", {}),
                        mounts,
                        _from_machines_root(layout, node, spec["linux"].get("cgroupsPath", "")),
                        netns and root + netns,
                        Path(root + BUNDLES, name),
                    )
                )
    return bundles
