"""CRI messages from the specs of `ports.runtime`."""

import json
import re
from functools import cache
from pathlib import Path

from moorings_core.base.protos import cri_pb2 as cri
from moorings_core.base.values.lenient import json_object, whole_number
from moorings_core.ports.runtime import CniDirectories, ContainerSpec, Namespaces, Resources, SandboxSpec, Security

MODES = {"pod": cri.POD, "container": cri.CONTAINER, "node": cri.NODE, "target": cri.TARGET}
PROTOCOLS = {"TCP": cri.TCP, "UDP": cri.UDP, "SCTP": cri.SCTP}
PROPAGATIONS = {
    "": cri.PROPAGATION_PRIVATE,
    "None": cri.PROPAGATION_PRIVATE,
    "HostToContainer": cri.PROPAGATION_HOST_TO_CONTAINER,
    "Bidirectional": cri.PROPAGATION_BIDIRECTIONAL,
}
MASKED = (
    "/proc/asound",
    "/proc/acpi",
    "/proc/interrupts",
    "/proc/kcore",
    "/proc/keys",
    "/proc/latency_stats",
    "/proc/timer_list",
    "/proc/timer_stats",
    "/proc/sched_debug",
    "/proc/scsi",
    "/sys/firmware",
    "/sys/devices/virtual/powercap",
)
READ_ONLY = ("/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger")
CGROUPS = Path("/sys/fs/cgroup")


def has_systemd_cgroups(configuration: str) -> bool:
    """Return whether containerd's configuration, as a verbose status has it, gives containers to systemd.

    Source: containerd 1.6, pkg/cri/config (names in JSON) and docs/cri/config.md.
    """
    given = json_object(configuration)  # empty for another runtime, which has a format of its own
    containerd = given.get("containerd") or {}
    handler = (containerd.get("runtimes") or {}).get(containerd.get("defaultRuntimeName", "")) or {}
    return bool((handler.get("options") or {}).get("SystemdCgroup") or given.get("systemdCgroup"))


def has_cdi(name: str, version: str, configuration: str) -> bool:
    """Return whether a runtime is known to act on CDI_devices, for which CRI has no feature flag.

    containerd 1.6 drops the field without an error. From 1.7 on its verbose status has enableCDI, until 2.4 has it always on; 1.7.0 and
    1.7.1 took CDI devices from annotations only. Source: containerd's RELEASES.md and its pull request 8519; CRI-O's 6944.
    """
    release = tuple(map(int, re.findall(r"\d+", version)[:3]))
    if name != "containerd":
        return name == "cri-o" and release >= (1, 28)
    return release >= (1, 7, 2) and bool(json_object(configuration).get("enableCDI", release >= (2, 4)))


def cni_network(info: str) -> str:
    """Return the name of the CNI configuration in containerd's verbose status, or "". Source: go-cni, ConfigResult and WithLoNetwork."""
    try:
        names = [str(network["Config"]["Name"]) for network in json.loads(info)["Networks"]]
    except (ValueError, KeyError, TypeError):
        return ""
    return next((name for name in names if name != "cni-loopback"), "")


def cni_directories(info: str) -> CniDirectories | None:
    """Return where containerd looks for CNI, as a verbose status says it; None where nothing is said.

    Source: containerd, cri/server/status.go ("cniconfig"); go-cni, ConfigResult.
    """
    try:
        found = json.loads(info or "{}")
        return CniDirectories(Path(found["PluginConfDir"]), Path(found["PluginDirs"][0]))
    except (ValueError, KeyError, IndexError, TypeError):
        return None  # another runtime's, in words of its own


def sandbox_image(info: str) -> str:
    """Return the image of a sandbox's own process, as a verbose status of the sandbox has it; "" where nothing is said.

    Source: containerd, cri/server/sandbox_status.go (SandboxInfo); CRI-O, server/sandbox_status.go.
    """
    return str(json_object(info).get("image") or "")


def sandbox_pid(info: str) -> int:
    """Return the id of a sandbox's own process, from the same status as `sandbox_image`; 0 where nothing is said."""
    return whole_number(str(json_object(info).get("pid")), 0)


def sandbox_config(spec: SandboxSpec) -> cri.PodSandboxConfig:
    """Return a sandbox's configuration."""
    servers, searches, options = spec.dns
    context = cri.LinuxSandboxSecurityContext(
        namespace_options=_namespaces(spec.namespaces),
        selinux_options=_selinux(spec.security),
        privileged=spec.security.privileged,
        seccomp=_seccomp(spec.security),
        supplemental_groups=spec.security.groups,
    )
    ports = [
        cri.PortMapping(protocol=PROTOCOLS[p.protocol], container_port=p.container_port, host_port=p.host_port, host_ip=p.host_ip)
        for p in spec.ports
    ]
    return cri.PodSandboxConfig(
        metadata=cri.PodSandboxMetadata(name=spec.name, uid=spec.uid, namespace=spec.namespace, attempt=spec.attempt),
        hostname=spec.hostname,
        log_directory=spec.log_directory,
        dns_config=cri.DNSConfig(servers=servers, searches=searches, options=options) if servers or searches else None,
        port_mappings=ports,
        labels=spec.labels,
        annotations=spec.annotations,
        linux=cri.LinuxPodSandboxConfig(cgroup_parent=spec.cgroup_parent, security_context=context, sysctls=spec.sysctls),
    )


def container_config(spec: ContainerSpec) -> cri.ContainerConfig:
    """Return a container's configuration."""
    mounts = [
        cri.Mount(
            container_path=m.container,
            host_path=m.host,
            readonly=m.read_only,
            propagation=PROPAGATIONS[m.propagation],
            recursive_read_only=m.recursive,
        )
        for m in spec.mounts
    ]
    devices = [
        cri.Device(host_path=host, container_path=inside, permissions="r" if inside in spec.read_only_devices else "mrw")
        for host, inside in spec.devices
    ]
    return cri.ContainerConfig(
        metadata=cri.ContainerMetadata(name=spec.name, attempt=spec.attempt),
        image=cri.ImageSpec(image=spec.image),
        command=spec.command,
        args=spec.args,
        working_dir=spec.working_dir,
        envs=[cri.KeyValue(key=k, value=v) for k, v in spec.environment],
        mounts=mounts,
        devices=devices,
        CDI_devices=[cri.CDIDevice(name=name) for name in spec.cdi_devices],
        labels=spec.labels,
        annotations=spec.annotations,
        log_path=spec.log_path,
        stdin=spec.stdin,
        stdin_once=spec.stdin_once,
        tty=spec.tty,
        linux=cri.LinuxContainerConfig(resources=container_resources(spec.resources), security_context=_security(spec)),
    )


def container_resources(limits: Resources) -> cri.LinuxContainerResources:
    """Return the limits of a container's cgroup."""
    return cri.LinuxContainerResources(
        cpu_period=limits.cpu_period,
        cpu_quota=limits.cpu_quota,
        cpu_shares=limits.cpu_shares,
        memory_limit_in_bytes=limits.memory,
        oom_score_adj=limits.oom_score_adj,
        unified=unified_settings(),
        memory_swap_limit_in_bytes=memory_and_swap_limit(limits.memory),
    )


def _security(spec: ContainerSpec) -> cri.LinuxContainerSecurityContext:
    given = spec.security
    context = cri.LinuxContainerSecurityContext(
        capabilities=cri.Capability(add_capabilities=given.add_capabilities, drop_capabilities=given.drop_capabilities),
        privileged=given.privileged,
        namespace_options=_namespaces(spec.namespaces),
        readonly_rootfs=given.read_only_root,
        supplemental_groups=given.groups,
        no_new_privs=given.no_new_privileges,
        masked_paths=() if given.privileged else _masked(),
        readonly_paths=() if given.privileged else READ_ONLY,
        seccomp=_seccomp(given),
        apparmor=_profile(given.apparmor) if given.apparmor else None,
        selinux_options=_selinux(given),
        supplemental_groups_policy=cri.Strict if given.strict_groups else cri.Merge,
    )
    if given.user is not None:
        context.run_as_user.value = given.user
    if given.group is not None:
        context.run_as_group.value = given.group
    return context


@cache
def _masked() -> tuple[str, ...]:
    """Return what no container sees; the kernel has the last for processors that count how often they were too hot.

    Source: upstream's pkg/securitycontext/util.go.
    """
    return (*MASKED, *sorted(map(str, Path("/sys/devices/system/cpu").glob("cpu[0-9]*/thermal_throttle"))))


def _seccomp(given: Security) -> cri.SecurityProfile:
    return _profile("Unconfined" if given.privileged else given.seccomp)


def _profile(name: str) -> cri.SecurityProfile:
    kinds = cri.SecurityProfile
    if name == "Unconfined":
        return cri.SecurityProfile(profile_type=kinds.Unconfined)
    if name == "RuntimeDefault":
        return cri.SecurityProfile(profile_type=kinds.RuntimeDefault)
    return cri.SecurityProfile(profile_type=kinds.Localhost, localhost_ref=name)


def _selinux(given: Security) -> cri.SELinuxOption | None:
    if given.selinux is None:
        return None
    user, role, type_, level = given.selinux
    return cri.SELinuxOption(user=user, role=role, type=type_, level=level)


def _namespaces(given: Namespaces) -> cri.NamespaceOption:
    return cri.NamespaceOption(network=MODES[given.network], pid=MODES[given.pid], ipc=MODES[given.ipc], target_id=given.target)


def unified_settings() -> dict[str, str]:
    """Return the files of cgroup v2 that make a memory limit strict: no swap, and an OOM kill that ends all of a container's processes.

    A runtime fails on a file that the kernel lacks, and the root cgroup has neither.
    Source: ConfigureNoSwap in upstream's pkg/kubelet/kuberuntime/kuberuntime_container_linux.go.
    """
    if not (CGROUPS / "cgroup.controllers").exists():
        return {}
    accounts_swap = any(CGROUPS.glob("*/memory.swap.max"))
    return {"memory.oom.group": "1"} | ({"memory.swap.max": "0"} if accounts_swap else {})


def memory_and_swap_limit(memory: int) -> int:
    """Return cgroup v1's limit of memory and swap together, in bytes; 0 if the kernel has no such limit."""
    return memory if (CGROUPS / "memory/memory.memsw.limit_in_bytes").exists() else 0
