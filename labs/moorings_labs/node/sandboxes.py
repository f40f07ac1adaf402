"""The pod sandboxes that run on a lab's node, read from containerd's bundles.

No process of the node is asked, so this works while the node is frozen or cut off, and for images without a shell.
Source: containerd, runtime/v2/README.md (bundles) and pkg/cri/annotations; OCI runtime-spec, config-linux.md.
"""

from __future__ import annotations

import json
import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.kernel.namespaces import is_netns
from moorings_labs.host import cgroups
from moorings_labs.image.golden_image import STATE
from moorings_labs.layout import Layout

from . import node_processes

BUNDLES = f"{STATE}/io.containerd.runtime.v2.task/k8s.io"
CRI = "io.kubernetes.cri."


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


@dataclass(frozen=True, slots=True)
class _Bundle:
    annotations: dict[str, str]
    mounts: dict[str, Path]
    """sources by their place in the container"""
    cgroup: str
    netns: str


def running(layout: Layout, node: str) -> list[Sandbox]:
    """Return the sandboxes of a node; none if it is off."""
    bundles = _bundles(f"/proc/{node_processes.first_process(layout, node)}/root")
    mounts: dict[str, dict[str, Path]] = {}
    for bundle in bundles:
        mounts.setdefault(bundle.annotations.get(f"{CRI}sandbox-id", ""), {}).update(bundle.mounts)
    sandboxes: list[Sandbox] = []
    for bundle in bundles:
        if bundle.annotations.get(f"{CRI}container-type") != "sandbox" or not bundle.cgroup.startswith(f"/{layout.cgroup}/"):
            continue
        pids = cgroups.members(layout.cgroup, bundle.cgroup.removeprefix(f"/{layout.cgroup}/"))
        if pids and (not bundle.netns or is_netns(bundle.netns)):
            files = mounts[bundle.annotations[f"{CRI}sandbox-id"]]
            namespace = bundle.annotations[f"{CRI}sandbox-namespace"]
            name = bundle.annotations[f"{CRI}sandbox-name"]
            sandboxes.append(Sandbox(namespace, name, pids[0], bundle.netns, files.get("/etc/resolv.conf"), files.get("/etc/hosts")))
    return sandboxes


def _bundles(root: str) -> list[_Bundle]:
    bundles: list[_Bundle] = []
    with suppress(FileNotFoundError, ProcessLookupError):  # the node is off, or has never run a pod
        for name in os.listdir(root + BUNDLES):
            with suppress(OSError, ValueError):  # being written or removed
                spec = json.loads(Path(root + BUNDLES, name, "config.json").read_bytes())
                mounts = {mount["destination"]: Path(root + mount.get("source", "")) for mount in spec.get("mounts", ())}
                netns = next((entry.get("path", "") for entry in spec["linux"]["namespaces"] if entry["type"] == "network"), "")
                bundles.append(_Bundle(spec.get("annotations", {}), mounts, spec["linux"].get("cgroupsPath", ""), netns and root + netns))
    return bundles
