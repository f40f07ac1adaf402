"""A lab node's files: what its PID 1, its containerd and its agent read, and their logs."""

from __future__ import annotations

import json
import os
import socket
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.ports import dns
from moorings_core.ports.cluster import LabMount, LabNode
from moorings_core.ports.topology import MAIN_SWITCH
from moorings_labs.ceph.defaults import HOST as CEPH
from moorings_labs.ceph.defaults import daemons_of
from moorings_labs.host import oci_runtime, snapshotter
from moorings_labs.image import golden_image
from moorings_labs.layout import Layout
from moorings_labs.networking import egress_layout
from moorings_labs.platform_record import Platform
from moorings_labs.rootless import mode as rootless

from . import bare_machine, etcd_member, identity, node_environment, platform_environment, root_plan, rootless_root

KUBELET = "/var/lib/kubelet"
"""Where manifests of CSI drivers have the kubelet's directory: each node's own is seen there, too"""
PYTHON = (sys.executable, "-X", "no_debug_ranges")
"""Columns in tracebacks cost an agent 0.5 MB"""
FIRST = -10
"""The agent's priority (nice): it renews the node's Lease in time even while many pods start."""
URGENT = ("etcd", "agent", "kubelet")
GCE_SYSCTLS = {
    f"/proc/sys/net/ipv4/conf/{scope}/{name}": value
    for scope in ("all", "default")
    for name, value in (("rp_filter", "1"), ("accept_redirects", "0"), ("send_redirects", "0"))
}
"""Source: GoogleCloudPlatform/guest-configs, 60-gce-network-security.conf"""


@dataclass(frozen=True, slots=True)
class Programs:
    """The commands of the cluster's programs on a node, by name, and the files that PID 1 mounts for them, each with its place."""

    commands: Mapping[str, list[str]]
    covers: list[list[str]] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class NodePlan:
    """A node with everything that its files say."""

    layout: Layout
    node: LabNode
    address: str
    server: str
    """the server's address"""
    six: str = ""
    """the node's IPv6 address, "" in a cluster without IPv6"""
    advertise: str = ""
    """the address at which pods reach a server on this node; default: address"""
    crowded: bool = False
    """see `LabConfig.is_crowded`"""
    mounts: tuple[LabMount, ...] = ()
    servers: Mapping[str, str] = field(default_factory=dict)
    """the addresses of all servers, by node"""
    server_port: int = 6443
    runs_etcd: bool = False
    platform: Platform | None = None
    hosts: Mapping[str, str] = field(default_factory=dict)
    """on a platform: the addresses in its /etc/hosts, by name"""
    launcher: Callable[[NodePlan], Programs] | None = field(default=None, compare=False)
    """writes the files of another cluster's programs and returns those; None for moorings' core"""

    @property
    def is_bare(self) -> bool:
        """Whether it runs a service manager and no moorings."""
        return self.platform is not None and self.node.name in self.platform.machines

    @property
    def environment(self) -> dict[str, str]:
        """The variables of its PID 1."""
        cleaned = node_environment.cleaned(os.environ)
        if self.platform is None:
            return cleaned
        inherited = platform_environment.inherited(cleaned)
        return ({"PATH": inherited.get("PATH", os.defpath)} if self.is_bare else inherited) | platform_environment.variables(
            self.layout, self.platform
        )

    @property
    def root(self) -> Path:
        """The node's own directory."""
        return self.layout.node_root(self.node.name)

    @property
    def run(self) -> Path:
        """The directory of its sockets."""
        return self.layout.node_run(self.node.name)

    @property
    def socket(self) -> Path:
        """containerd's socket."""
        return self.run / "containerd.sock"

    @property
    def registries(self) -> Path:
        """The directory that says where the images of which registry come from."""
        return self.layout.registries(self.node.name)

    @property
    def is_server(self) -> bool:
        """Whether the control plane runs here."""
        return "server" in self.node.roles

    @property
    def is_node(self) -> bool:
        """Whether pods run here."""
        return "node" in self.node.roles

    @property
    def ceph_daemons(self) -> dict[str, list[str]]:
        """The commands of the daemons, if this is the host of the lab's own Ceph."""
        daemons = daemons_of(self.layout)
        return daemons.commands() if self.node.name == CEPH and daemons.configuration.exists() else {}

    @property
    def booted(self) -> Path:
        """The file that PID 1 creates once the node has its mounts."""
        return self.run / identity.BOOTED

    def is_runtime_listening(self) -> bool:
        """Whether containerd takes connections. Its socket's file exists a moment earlier."""
        with socket.socket(socket.AF_UNIX) as client:
            return client.connect_ex(str(self.socket)) == 0

    def environment_file(self, program: str) -> Path:
        """Return the file with more variables for the next starts of a program, until the node is powered off."""
        return self.run / f"{program}.environment.json"


def write_files(plan: NodePlan) -> None:
    """Write the node's configuration."""
    for directory in (plan.root / "logs", plan.root / "agent", plan.run):
        directory.mkdir(parents=True, exist_ok=True)
    if plan.is_node:
        places = (plan.root / "containerd", plan.run, plan.root / "agent", plan.registries)
        text = golden_image.configuration(
            *places,
            oci_runtime.PLACE,
            snapshotter.snapshotter(),
            shared_shim=plan.crowded,
            last_registries=egress_layout.registries(plan.layout),
            cni=(root_plan.CNI_CONFIGURATION, root_plan.CNI_PLUGINS),
        )
        atomic_files.write(plan.root / "containerd.toml", text.encode())
    if plan.is_node and len(plan.servers) > 1:  # the first server may be lost before the agent has learnt of the others
        urls = [f"https://{address}:{plan.server_port}" for address in plan.servers.values()]
        if not (plan.root / "agent/servers.json").exists():
            atomic_files.write(plan.root / "agent/servers.json", json.dumps(urls).encode())
    programs = plan.launcher(plan) if plan.launcher else _own_programs(plan)
    config = {
        "hostname": plan.node.name,
        **_own_root(plan),
        "crowded": plan.crowded,
        "booted": str(plan.booted),
        "fixed": oci_runtime.fixed(),
        "hidden": oci_runtime.hidden(),
        "sysctls": {"/proc/sys/net/ipv4/ip_forward": "1"},
        "children": _children(plan, programs),
    }
    if programs.covers:
        config["covers"] = programs.covers
    if plan.platform and plan.is_bare:
        config |= bare_machine.configuration(plan.layout, plan.node.name, plan.platform, plan.hosts, plan.mounts)
    if plan.platform and plan.platform.like == "gce" and plan.node.switches[0] == MAIN_SWITCH:
        config["sysctls"] = {**GCE_SYSCTLS, "/proc/sys/net/ipv4/ip_forward": str(int(not plan.is_bare))}
    atomic_files.write(plan.root / "init.json", json.dumps(config).encode())


def _own_root(plan: NodePlan) -> dict[str, object]:
    root = root_plan.prepare(plan.layout, plan.node.name, plan.mounts)
    if plan.platform:
        root = root_plan.for_platform(root, plan.layout, plan.platform, plan.hosts)
    if rootless.is_active():
        root = rootless_root.adapted(root, plan.run / "skeleton", root_plan.silent_places(plan.layout))
    return {"root": root, "tmpfs": [], "binds": [], "covers": []}


def last_lines(layout: Layout, node: str, component: str, count: int = 5) -> str:
    """Return the end of a component's log."""
    file = layout.node_root(node) / "logs" / f"{component}.log"
    return "\n".join(file.read_text(errors="replace").splitlines()[-count:]) if file.exists() else ""


def last_words(layout: Layout, node: str, program: str) -> str:
    """Return the end of a program's log. For one that wrote nothing, PID 1's log says how it ended."""
    return last_lines(layout, node, program) or last_lines(layout, node, "init")


def ends(layout: Layout, node: str, program: str) -> int:
    """Return how often a node's PID 1 has seen a program end."""
    file = layout.node_root(node) / "logs" / "init.log"
    return file.read_text(errors="replace").count(f" {program} ended after ") if file.exists() else 0


def _own_programs(plan: NodePlan) -> Programs:
    program = [*PYTHON, "-m", "moorings_core.cli"]
    name = plan.node.name
    commands: dict[str, list[str]] = {}
    if plan.runs_etcd:
        commands["etcd"] = etcd_member.command(plan.layout, name, plan.servers)
    if plan.is_server:
        options = ["--config", str(plan.layout.cluster_file), "--data", str(plan.root / "server")]
        commands["server"] = [*program, "server", *options, "--advertise", plan.advertise or plan.address]
    if plan.is_node:
        options = ["--credentials", str(plan.layout.pki / name), "--node-name", name, "--root", str(plan.root / "agent")]
        options += ["--kubelet-dir", KUBELET]
        options += ["--run", str(plan.run), "--containerd-socket", str(plan.socket), "--node-ip", plan.address]
        options += ["--node-ip", plan.six] if plan.six else []
        options += ["--cgroup", f"/{plan.layout.cgroup}/{name}", "--cpu", str(plan.node.cpu), "--memory", str(plan.node.memory)]
        for key, value in plan.node.labels.items():
            options += ["--label", f"{key}={value}"]
        commands["agent"] = [*program, "agent", *options]
    return Programs(commands)


def _children(plan: NodePlan, programs: Programs) -> list[dict[str, object]]:
    containerd = ["containerd", "--config", str(plan.root / "containerd.toml"), "--log-level", "warn"]
    commands = {**({"containerd": containerd} if plan.is_node else {}), **programs.commands, **plan.ceph_daemons}
    found: list[dict[str, object]] = []
    for name, command in commands.items():
        child: dict[str, object] = {"name": name, "command": command, "log": str(plan.root / "logs" / f"{name}.log")}
        if name in URGENT:
            child["nice"] = FIRST
        if name == "agent":
            addresses = filter(None, (plan.address, plan.six))
            child["sockets"] = [[dns.SOCKETS, kind, address, dns.PORT] for address in addresses for kind in ("udp", "tcp")]
        found.append(child)
    of_lab = {"lab_environment_file": str(egress_layout.environment(plan.layout))}
    if rootless.is_active():  # only real root can raise a priority, or exceed the limit of buffers
        found = [child | {"nice": os.getpriority(os.PRIO_PROCESS, 0), "buffer_option": socket.SO_RCVBUF} for child in found]
    return [child | of_lab | {"environment_file": str(plan.environment_file(str(child["name"])))} for child in found]
