"""The flags and the configuration of upstream's kubelet on a lab's node, which shares its kernel and its disk with the machine.

Source: kubernetes.io, "Kubelet Configuration (v1beta1)"; pkg/kubelet/cm/container_manager_linux.go, setupKernelTunables.
"""

import json
import os

from moorings_core.base import atomic_files
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.config.parameters import importable_declaration
from moorings_core.kernel import cgroup_tree, mounts
from moorings_core.ports import dns
from moorings_core.ports.cluster import ClusterConfig, Timing
from moorings_core.ports.objects import Object
from moorings_core.ports.sites import SITE
from moorings_labs.networking import egress_layout
from moorings_labs.node.node_files import NodePlan

from . import keys
from .control_plane import Flags
from .release import Release

TUNABLES = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/keys/root_maxbytes": 25_000_000,
}
"""The kubelet would set these for the whole machine. A node sees files that have them already"""
BACKOFF_GATE = "KubeletCrashLoopBackOffMax"
MEASURABLE = ("ext4", "xfs")
"""On others, such as an overlay, the kubelet finds no device for its directory, and would exit"""


def covers(plan: NodePlan) -> list[list[str]]:
    """Write the files that cover the tunables, and return each with its place."""
    pairs = []
    for name, value in TUNABLES.items():
        file = plan.run / name.replace("/", ".")
        file.write_text(f"{value}\n")
        pairs.append([str(file), f"/proc/sys/{name}"])
    return pairs


def flags(plan: NodePlan, config: ClusterConfig, release: Release) -> Flags:
    """Write its files, and return its flags."""
    name = plan.node.name
    file = plan.run / "kubelet.json"
    atomic_files.write(file, json.dumps(_configuration(plan, config, release)).encode())
    addresses = sorted(filter(None, (plan.address, plan.six)), key=lambda address: address != plan.advertise)
    cloud = importable_declaration("cloud", config.cloud.backend)
    awaits_cloud = cloud and cloud.initializes_nodes and SITE not in plan.node.labels
    return {
        "config": file,
        "kubeconfig": keys.write_kubeconfig(plan, "kubelet", f"system:node:{name}", ("system:nodes",)),
        "hostname-override": name,
        "node-ip": ",".join(addresses),
        **({"cloud-provider": "external"} if awaits_cloud else {}),
    }


def _configuration(plan: NodePlan, config: ClusterConfig, release: Release) -> Object:
    credentials = NodeCredentials(plan.layout.pki / plan.node.name)
    disk = mounts.mount_of(plan.root)
    document: Object = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": f"unix://{plan.socket}",
        "address": "::" if plan.six else "0.0.0.0",
        "tlsCertFile": str(credentials.certificate),
        "tlsPrivateKeyFile": str(credentials.key),
        "authentication": {"x509": {"clientCAFile": str(credentials.authority)}},
        "clusterDNS": [dns.cluster_dns_ip(config.services.cidrs[0])],
        "clusterDomain": config.services.dns.domain,
        "resolvConf": config.services.dns.resolv_conf or str(egress_layout.resolv_conf(plan.layout)),
        "cgroupDriver": "cgroupfs",
        "cgroupRoot": f"/{plan.layout.cgroup}/{plan.node.name}",
        "systemReserved": _beyond_limits(plan),
        "protectKernelDefaults": True,
        "failSwapOn": False,
        "makeIPTablesUtilChains": False,
        "volumePluginDir": str(plan.run / "flex"),
        "localStorageCapacityIsolation": bool(disk and disk.fs_type in MEASURABLE),
        # An empty mapping would mean the defaults, which evict pods when the machine's disk is full.
        "evictionHard": dict(config.kubelet.eviction_hard) or {"memory.available": "0%"},
        "imageGCHighThresholdPercent": 100,
        "containerLogMaxSize": str(config.kubelet.container_log_max_size),
        "containerLogMaxFiles": config.kubelet.container_log_max_files,
        "seccompDefault": config.kubelet.seccomp_default,
        "serializeImagePulls": config.kubelet.serialize_image_pulls,
    }
    if release.is_at_least(31) and not (cgroup_tree.ROOT / "cgroup.controllers").exists():
        document["failCgroupV1"] = False
    return document | _timers(config.timing, release, _has_backoff_setting(config, release))


def _has_backoff_setting(config: ClusterConfig, release: Release) -> bool:
    """The kubelet refuses the setting while its gate is off."""
    given = config.lab.kubernetes.flags.get("kubelet", {}).get("feature-gates", "")
    gates = (BACKOFF_GATE, "AllBeta")
    is_off = any(f"{gate}=false" in given or config.server.feature_gates.get(gate) is False for gate in gates)
    return release.is_at_least(32) and not is_off


def _timers(timing: Timing, release: Release, has_backoff_setting: bool) -> Object:
    timers: Object = {
        "nodeLeaseDurationSeconds": int(timing.lease_duration),
        "nodeStatusUpdateFrequency": f"{timing.node_status:g}s",
        "syncFrequency": f"{timing.volume_refresh:g}s",
    }
    if has_backoff_setting and timing.crash_backoff_max != Timing().crash_backoff_max:
        timers["crashLoopBackOff"] = {"maxContainerRestartPeriod": f"{timing.crash_backoff_max:g}s"}
        if not release.is_at_least(35):
            timers["featureGates"] = {BACKOFF_GATE: True}
    return timers


def _beyond_limits(plan: NodePlan) -> dict[str, str]:
    """The kubelet takes the machine's size for the node's. What exceeds the node's limits is reserved, so that pods can't ask for it."""
    cores = (os.cpu_count() or 1) - plan.node.cpu
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") - plan.node.memory
    reserved = {"cpu": f"{int(cores * 1000)}m"} if plan.node.cpu and cores > 0 else {}
    return reserved | ({"memory": str(memory)} if plan.node.memory and memory > 0 else {})
