"""What a node's root consists of, as data for its PID 1 (`root_filesystem`)."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import NotRequired, TypedDict
from urllib.parse import quote

from moorings_core.base import atomic_files
from moorings_core.config import named_paths
from moorings_core.kernel.mounts import Mount, mount_table
from moorings_core.ports.cluster import LabMount
from moorings_labs.layout import Layout
from moorings_labs.networking import egress_layout
from moorings_labs.platform_record import Platform

from . import identity, platform_environment, silent_mounts

SOURCE = named_paths.ROOT_SOURCE
"""The source of a node's overlays in its mount table"""
MARKER = "own-roots"
"""A file of the lab, with the directory in which it was first started"""
RESOLV_CONF = "/etc/resolv.conf"
DBUS_ID = "/var/lib/dbus/machine-id"
CNI_CONFIGURATION = "/etc/cni/net.d"
CNI_PLUGINS = "/opt/cni/bin"
OWN = {
    "/var/log": "logs",
    "/var/lib/kubelet": "agent",
    "/var/lib/cni": "machine/cni",
    CNI_CONFIGURATION: "agent/cni/conf.d",
    CNI_PLUGINS: "agent/cni/bin",
}
"""Directories that show nothing of the machine's, and where they are below the node's directory"""
RUNTIME_STATE = ("/run/containerd", "/run/cdi", "/run/netns")
FOREIGN_STATE = ("/run/flannel", "/run/calico", "/run/cilium", "/run/systemd/system", "/run/dbus")
"""A node's programs would take the machine's for their own"""
VOLATILE = ("/run", "/dev")
SKIPPED_PLACES = ("/proc", "/sys", "/var/lib/docker", "/var/lib/containers", "/run/docker", "/run/k3s", "/run/credentials", "/run/moorings")
SKIPPED_TYPES = ("autofs", "devpts", "hugetlbfs", "mqueue", "nsfs", "proc", "rpc_pipefs", "sysfs")
UNCOVERED = "/run/containerd/kernel"
"""A user namespace may mount proc and sysfs only if a mount of each has no file covered. Source: fs/namespace.c, mount_too_revealing"""
SOCKETS = "/run/containerd/sockets"
"""The node's sockets once more, so that a pod which mounts /run/containerd can follow the link to containerd's"""
BARE_LAYERS = "/run/lab/layers"
"""Where a bare machine, which does not see the lab's directory, has its layers"""
DISKS = "/dev/disk"
_CLAIMING = threading.Lock()
"""Nodes start in threads, which would share the marker's temporary file"""


class Layer(TypedDict):
    """A file system of the machine. name: the directory of the node's changes; is_volatile: they end at power-off."""

    path: str
    name: str
    device: str
    is_volatile: bool


class Bind(TypedDict):
    """A path of the machine, without symbolic links, and its place in the node. unrestricted: without noexec, nosuid and nodev."""

    source: str
    target: str
    read_only: bool
    recursive: bool
    unrestricted: NotRequired[bool]


class RootlessPlan(TypedDict):
    """The lower layer of / in a user namespace, and the paths that the node owns although the machine's belong to root."""

    skeleton: str
    directories: list[str]
    files: list[str]


class RootPlan(TypedDict):
    """fresh: types and places of new file systems; resolv_conf: is copied to the node's, unless that is the user's file.

    absent: paths of the machine, without symbolic links, that the node does not have.
    """

    directory: str
    source: str
    working_directory: str
    resolv_conf: str
    layers: list[Layer]
    absent: list[str]
    fresh: list[tuple[str, str]]
    links: dict[str, str]
    files: dict[str, str]
    binds: list[Bind]
    rootless: NotRequired[RootlessPlan]


def layers_directory(node_root: Path) -> Path:
    """Return the directory whose NAME/upper holds a node's changes to a layer."""
    return node_root / identity.DIRECTORY / "layers"


def bind_of(mount: LabMount) -> Bind:
    """Return the bind mount for an entry of lab.mounts."""
    return bind(mount.host_path, mount.node_path, read_only=mount.read_only, recursive=not mount.read_only)


def prepare(layout: Layout, node: str, mounts: Sequence[LabMount]) -> RootPlan:
    """Create the directories and IDs that a node's next start needs, and return its plan."""
    root = layout.node_root(node)
    directory = root / identity.DIRECTORY
    for path in (layers_directory(root), directory / "memory", *(root / name for name in OWN.values())):
        path.mkdir(parents=True, exist_ok=True)
    table = mount_table()
    files = {"/etc/machine-id": f"{identity.machine_id(layout, node)}\n", "/etc/hostname": f"{node}\n"}
    if os.path.exists(DBUS_ID):
        files[DBUS_ID] = files["/etc/machine-id"]
    has_mounted_resolver = any(mount.node_path == RESOLV_CONF for mount in mounts)
    if has_mounted_resolver:
        files[RESOLV_CONF] = ""  # the mount would follow a symbolic link
    empty = [*RUNTIME_STATE, *filter(os.path.isdir, FOREIGN_STATE)]
    binds = [
        *map(bind_of, mounts),
        *(own_bind(path, path.resolve()) for path in (layout.root, layout.run, root, layers_directory(root))),
        *(own_bind(root / name, path) for path, name in OWN.items()),
        bind(layout.node_run(node), SOCKETS),
        *(bind(file, path, read_only=True) for path, file in identity.kernel_files(layout, node).items()),
        *_kernel_binds(table),
    ]
    return RootPlan(
        directory=str(directory.resolve()),
        source=SOURCE,
        working_directory=_working_directory(layout),
        resolv_conf="" if has_mounted_resolver else str(egress_layout.resolv_conf(layout)),
        layers=layers(table, [*empty, *OWN, *files, RESOLV_CONF, *silent_places(layout)], layout.root.parent.resolve()),
        absent=[],
        fresh=[*(("tmpfs", path) for path in empty), ("sysfs", "/sys"), ("proc", "/proc"), *_kernel_filesystems(table)],
        links={"/run/containerd/containerd.sock": f"{os.path.basename(SOCKETS)}/containerd.sock"},
        files=files,
        binds=sorted(binds, key=lambda mount: mount["target"].count("/")),
    )


def silent_places(layout: Layout) -> list[str]:
    """Return the mounts that a node would overlay, but whose servers do not answer."""
    table = mount_table()
    overlaid = {layer["path"] for layer in layers(table, (), layout.root.parent.resolve())} - {"/"}
    return silent_mounts.among([mount for mount in table if mount.path in overlaid])


def for_platform(plan: RootPlan, layout: Layout, platform: Platform, hosts: Mapping[str, str]) -> RootPlan:
    """Return the plan without the user's credentials and this machine's disks, and with the way to the cloud's double."""
    shared = platform_environment.shared_directory(layout)
    shared.mkdir(parents=True, exist_ok=True)
    absent = platform_environment.credential_paths(layout)
    return plan | {
        "absent": absent,
        "layers": [layer for layer in plan["layers"] if not _is_within(layer["path"], [*absent, "/etc/hosts"])],
        "fresh": [*plan["fresh"], ("tmpfs", DISKS)],
        "files": plan["files"] | {"/etc/hosts": platform_environment.hosts_file(layout, platform, hosts)},
        "binds": [*plan["binds"], bind(shared, platform_environment.SHARED, read_only=True)],
    }


def layers(table: Sequence[Mount], replaced: Iterable[str], labs: Path) -> list[Layer]:
    """Return the layers for a mount table, parents first, without what is mounted at or below `replaced`, or below `labs`. Pure."""
    skipped = (*SKIPPED_PLACES, *replaced)
    devices = {
        mount.path: mount.device
        for mount in table
        if mount.fs_type not in SKIPPED_TYPES and not _is_within(mount.path, skipped) and labs not in Path(mount.path).parents
    }
    devices = dict.fromkeys(("/", *VOLATILE), devices.get("/", "")) | devices
    return [
        Layer(path=path, name=quote(os.fsencode(path), safe=""), device=device, is_volatile=_is_within(path, VOLATILE))
        for path, device in sorted(devices.items())
    ]


def _working_directory(layout: Layout) -> str:
    """Relative paths of the cluster file must mean the same at every start, also at one by the faults' keeper."""
    marker = layout.root / MARKER
    with _CLAIMING:
        if not marker.exists():
            atomic_files.write(marker, os.readlink(b"/proc/self/cwd"))
    original = os.fsdecode(marker.read_bytes())
    return original if os.path.isdir(original) else os.readlink("/proc/self/cwd")


def _kernel_filesystems(table: Sequence[Mount]) -> list[tuple[str, str]]:
    queues_and_pages = {(mount.fs_type, mount.path) for mount in table if mount.fs_type in ("mqueue", "hugetlbfs")}
    return [
        *((kind, f"{UNCOVERED}/{kind}") for kind in ("proc", "sysfs")),
        *(pair for pair in queues_and_pages if _is_within(pair[1], ["/dev"])),
    ]


def _kernel_binds(table: Sequence[Mount]) -> list[Bind]:
    """Terminals, cgroups and tracing are the machine's. The tmpfs around cgroups v1 is read-only, as under systemd."""
    places = ("/dev/pts", "/sys/fs/cgroup", "/sys/fs/selinux", "/sys/kernel/debug", "/sys/kernel/security", "/sys/kernel/tracing")
    types = {mount.path: mount.fs_type for mount in table if mount.path in places}
    return [bind(path, path, read_only=kind == "tmpfs", recursive=True) for path, kind in types.items()]


def bind(source: str | Path, target: str | Path, *, read_only: bool = False, recursive: bool = False) -> Bind:
    """Return the mount of a path of the machine."""
    return Bind(source=os.path.realpath(source), target=str(target), read_only=read_only, recursive=recursive)


def own_bind(source: Path, target: str | Path) -> Bind:
    """Return the mount of a directory of the lab, which holds plugins and the files of containers and volumes."""
    return bind(source, target) | {"unrestricted": True}


def _is_within(path: str, places: Iterable[str]) -> bool:
    return any(f"{path}/".startswith(f"{place}/") for place in places)
