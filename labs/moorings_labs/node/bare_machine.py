"""The configuration of a bare machine's PID 1: a root without the lab's or the user's files, cgroups of its own, a service manager."""

import os
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from moorings_core.kernel.mounts import mount_table
from moorings_core.ports.cluster import LabMount
from moorings_labs import layout as layouts
from moorings_labs.host import cgroups, oci_runtime, snapshotter
from moorings_labs.image import golden_image
from moorings_labs.layout import Layout
from moorings_labs.platform_record import CLIENT, Platform

from . import ceph_machine, identity, platform_environment, root_plan, seed
from .root_plan import RootPlan, bind

SOCKETS = "/run/lab/sockets"
SERVICES_STARTED = "services-started"
OF_THE_MACHINE = (
    "/etc/ceph",
    "/etc/cni",
    "/etc/containerd",
    "/etc/moorings",
    "/etc/ssh",
    "/etc/sudoers.d",
    "/etc/systemd/system",
    "/opt/cni",
    "/opt/moorings",
    "/usr/local/bin/moorings",
    "/var/lib/ceph",
    "/var/lib/cni",
    "/var/lib/kubelet",
    "/var/lib/moorings",
)
"""What a fresh host would not have"""
DEBIAN_CNI = ("/etc/cni/net.d", "/usr/lib/cni")


def configuration(
    layout: Layout, name: str, platform: Platform, hosts: Mapping[str, str], mounts: Sequence[LabMount] = ()
) -> dict[str, object]:
    """Write a machine's seed and return the keys of init.json that differ from a node's. hosts: addresses by host name."""
    root = layout.node_root(name)
    if name == CLIENT:
        seed.write_client(layout, name)
    else:
        places = (Path("/var/lib/containerd"), Path("/run/containerd"), root, Path("/etc/containerd/certs.d"))
        containerd = golden_image.configuration(*places, oci_runtime.PLACE, snapshotter.snapshotter(), cni=DEBIAN_CNI)
        seed.write_host(layout, name, containerd, platform_environment.variables(layout, platform))
    has_ceph = name != CLIENT and any(machine.disks for machine in platform.machines.values())
    packages = ceph_machine.prepare(layout, name, platform.machines[name].disks) if has_ceph else []
    groups = cgroups.make_root(layout.cgroup, name)
    plan = _root(layout, name, platform, hosts, groups, mounts)
    manager = [os.path.realpath(sys.executable), "-I", "-S", f"{seed.PLACE}/guest/service_manager.py"]
    return {
        "hostname": platform.machines[name].hostname,
        "root": plan | {"binds": [*plan["binds"], *packages]},
        "cgroup_roots": list(map(str, groups.values())),
        "booted": f"{SOCKETS}/{identity.BOOTED}",
        "sysctls": {"/proc/sys/net/ipv4/ip_forward": "0"},
        "children": [{"name": "services", "command": manager, "log": "/var/log/services.log", "environment": {"PATH": seed.PATH}}],
    }


def has_started(layout: Layout, name: str) -> bool:
    """Whether a machine has started its enabled services."""
    return (layout.node_run(name) / SERVICES_STARTED).exists()


def _root(
    layout: Layout, name: str, platform: Platform, hosts: Mapping[str, str], groups: Mapping[Path, Path], mounts: Sequence[LabMount]
) -> RootPlan:
    plan = root_plan.for_platform(root_plan.prepare(layout, name, ()), layout, platform, hosts)
    root = layout.node_root(name)
    (root / "containerd").mkdir(exist_ok=True)
    files = {"/etc/hostname": f"{platform.machines[name].hostname}\n", root_plan.RESOLV_CONF: f"nameserver {layout.address(1)}\n"}
    absent = [*plan["absent"], *map(os.path.realpath, (*OF_THE_MACHINE, str(layouts.root())))]
    if name == CLIENT:  # it runs this moorings, which may be installed in /opt/moorings
        absent = [path for path in absent if not Path(sys.prefix).resolve().is_relative_to(path)]
    kept = [mount for mount in plan["binds"] if mount["target"].startswith(("/proc/", "/sys/", "/dev/", platform_environment.SHARED))]
    binds = [
        *(mount for mount in kept if mount["target"] != str(cgroups.ROOT)),
        *(bind(group, hierarchy) for hierarchy, group in groups.items()),
        bind(root / "logs", "/var/log"),
        root_plan.own_bind(root / "containerd", "/var/lib/containerd"),
        bind(seed.directory(layout, name), seed.PLACE, read_only=True),
        bind(layout.node_run(name), SOCKETS),
        bind(root_plan.layers_directory(root), root_plan.BARE_LAYERS),
        *map(root_plan.bind_of, sorted(mounts, key=lambda mount: mount.node_path)),
    ]
    fresh = [("tmpfs", "/run"), *(pair for pair in plan["fresh"] if pair[1] not in root_plan.FOREIGN_STATE), ("tmpfs", str(cgroups.ROOT))]
    replaced = [*absent, *plan["files"], *files, "/var/log", "/var/lib/containerd", *root_plan.silent_places(layout)]
    return plan | {
        "working_directory": "/",
        "resolv_conf": "",
        "layers": root_plan.layers(mount_table(), replaced, layouts.root()),
        "absent": absent,
        "fresh": fresh,
        "links": {str(path): os.readlink(path) for path in cgroups.ROOT.iterdir() if path.is_symlink()},
        "files": plan["files"] | files,
        "binds": binds,
    }
