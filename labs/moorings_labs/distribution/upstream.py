"""Upstream's Kubernetes on a lab's nodes, with moorings' backends beside it."""

import json
from collections.abc import Callable

from moorings_core.base import atomic_files, programs
from moorings_core.config.lab_kubernetes import PROGRAMS
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.layout import Layout
from moorings_labs.networking import egress_layout
from moorings_labs.node import etcd_member, node_files, root_plan
from moorings_labs.node.node_files import NodePlan, Programs
from moorings_labs.upstream import control_plane, keys, kubelet, relay, release
from moorings_labs.upstream.control_plane import Flags, words

from .own import Distribution

AFTER_SOCKET = 'until [ -S "$0" ]; do sleep 0.05; done; exec "$@"'
"""A kubelet exits if its runtime does not listen yet"""
LACKING = (
    *("volume backup", "volume backups", "volume restore", "volume delete-backup", "volume verify"),
    *("backup", "access", "token", "upgrade", "cis"),
    *("cluster backup", "cluster backups", "cluster restore", "cluster status", "cluster report"),
    *("swap store", "swap dns", "swap cloud", "swap gateway"),
    *("node shutdown", "fault clock NODE", "restarts", "endpoint drain", "ready pods in an outage", "built-in moves"),
)
WITH_FLOW_API = ("flows", "policy suggest")
"""The lab's own backends don't serve that API, but the chart can, in a lab without them"""


class Upstream(Distribution):
    """The release that `lab.kubernetes` names."""

    server_programs = ("etcd", "apiserver", "controller-manager", "scheduler", "controller")
    node_programs = ("kubelet", "agent", "containerd")
    api_program = "apiserver"
    node_program = "kubelet"
    ready_port = relay.PORT
    pod_logs = "logs/pods"

    def __init__(self, layout: Layout, config: ClusterConfig) -> None:
        super().__init__(layout, config)
        self.title = f"upstream's Kubernetes {config.lab.kubernetes.upstream}"
        self.lacking = (*LACKING, *WITH_FLOW_API) if config.lab.kubernetes.backends else LACKING

    @property
    def launcher(self) -> Callable[[NodePlan], Programs]:
        """See `NodePlan.launcher`."""
        return self._launch

    def watched(self, plan: NodePlan) -> list[str]:
        """Return upstream's programs."""
        return [name for name in self.programs(plan) if name in PROGRAMS]

    def server_ports(self) -> dict[str, int]:
        """Return those whose port the cluster file leaves alone."""
        flags = self.config.lab.kubernetes.flags
        return {name: port for name, port in control_plane.PORTS.items() if "secure-port" not in flags.get(name, {})}

    def make_keys(self) -> None:
        """Create the keys of service accounts, of the front proxy and for kubelets."""
        keys.make_shared(self.layout)

    def _launch(self, plan: NodePlan) -> Programs:
        own = release.load(self.layout)
        if own is None or not all(map(programs.find, own.programs.values())):
            raise release.NoRelease(f"the programs of {self.title} are gone: `moorings up {self.layout.name}` fetches them again")
        commands: dict[str, list[str]] = {}
        if plan.is_server:
            commands["etcd"] = [
                own.programs["etcd"],
                *words(self._with_own("etcd", etcd_member.flags(self.layout, plan.node.name, plan.servers))),
            ]
            commands["controller"] = self._of_moorings(
                plan, "controller", {"root": plan.root / "server", "cluster_file": self.layout.cluster_file}
            )
            for name, flags in (
                ("apiserver", control_plane.apiserver(plan, self.config)),
                ("controller-manager", control_plane.controller_manager(plan, self.config)),
                ("scheduler", control_plane.scheduler(plan, self.config)),
            ):
                commands[name] = [own.programs[f"kube-{name}"], *words(self._with_own(name, flags))]
        if plan.is_node:
            if len(plan.servers) > 1:
                commands["balancer"] = [programs.find("haproxy") or "haproxy", "-db", "-f", str(control_plane.balancer(plan))]
            arguments = words(self._with_own("kubelet", kubelet.flags(plan, self.config, own)))
            commands["kubelet"] = ["sh", "-c", AFTER_SOCKET, str(plan.socket), own.programs["kubelet"], *arguments]
            commands["agent"] = self._of_moorings(plan, "agent", self._agent_settings(plan))
        return Programs(commands, kubelet.covers(plan) if plan.is_node else [])

    def _with_own(self, program: str, flags: Flags) -> Flags:
        """The cluster file's flags replace the lab's."""
        gates = ",".join(f"{name}={str(value).lower()}" for name, value in self.config.server.feature_gates.items())
        given = self.config.lab.kubernetes.flags.get(program, {})
        return {**flags, **({"feature-gates": gates} if gates and program != "etcd" else {}), **given}

    def _agent_settings(self, plan: NodePlan) -> dict[str, object]:
        return {
            "name": plan.node.name,
            "root": plan.root / "agent",
            "kubelet": node_files.KUBELET,
            "cgroup": f"/{self.layout.cgroup}/{plan.node.name}",
            "cni": (root_plan.CNI_CONFIGURATION, root_plan.CNI_PLUGINS),
            "address": plan.address,
            "runtime_socket": plan.socket,
            "resolv_conf": egress_layout.resolv_conf(self.layout),
            "labels": dict(plan.node.labels),
            "servers": list(plan.servers.values()),
            "backends": self.config.lab.kubernetes.backends,
        }

    def _of_moorings(self, plan: NodePlan, program: str, settings: dict[str, object]) -> list[str]:
        kubeconfig = keys.write_kubeconfig(plan, program, f"moorings:{program}:{plan.node.name}", keys.ADMINISTRATORS)
        file = plan.run / f"{program}.json"
        atomic_files.write(file, json.dumps(settings | {"kubeconfig": kubeconfig, "run": plan.run}, default=str).encode())
        return [*node_files.PYTHON, "-m", "moorings_labs.upstream", program, str(file)]
