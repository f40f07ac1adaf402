"""Runtime specs of a pod's sandbox and containers, from the pod's spec. Pure."""

import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace

from moorings_core.base.component_helpers.resource_lists import POD_LEVEL, ZERO, effective_pod_limits, format_resources, total_pod_resources
from moorings_core.base.component_helpers.sidecars import sidecars
from moorings_core.base.values.quantity import to_int, to_milli
from moorings_core.config.resolv_conf import Dns
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import (
    POD_UID,
    ContainerSpec,
    HostPort,
    ImageInfo,
    MountSpec,
    Namespaces,
    Resources,
    SandboxSpec,
    Security,
)

from .containers import containers_of
from .dns_config import kernel_hostname
from .environment import MissingSource, expand
from .oom_scores import oom_score
from .runtime_pod_status import CONTAINER, NAME, NAMESPACE


@dataclass(frozen=True, slots=True)
class NodeContext:
    """What of its node goes into a container: the directory of local seccomp profiles, the memory in bytes, the default profile."""

    seccomp_profiles: str = "/var/lib/kubelet/seccomp"
    memory: int = 0
    seccomp_default: str = "Unconfined"


RESOURCES = "moorings.dev/resources"
"""The annotation of a container that says with which limits it was made."""
MAX_USER_ID = 2**31 - 1
CPU_PERIOD = 100_000
SHARES_PER_CPU = 1024
SHARES_LEAST = 2
SHARES_MOST = 262_144


def sandbox_spec(
    pod: Object, attempt: int, dns: Dns, log_directory: str, cgroup_parent: str, seccomp: str = "RuntimeDefault", domain: str = ""
) -> SandboxSpec:
    """Return a pod's sandbox; seccomp: the path of its profile; domain: the cluster's. Raises HostnameError."""
    metadata, spec = pod["metadata"], pod["spec"]
    labels = dict(metadata.get("labels") or {})
    labels |= {NAME: metadata["name"], NAMESPACE: metadata["namespace"], POD_UID: metadata["uid"]}
    security = spec.get("securityContext") or {}
    return SandboxSpec(
        name=metadata["name"],
        namespace=metadata["namespace"],
        uid=metadata["uid"],
        attempt=attempt,
        hostname="" if spec.get("hostNetwork") else kernel_hostname(pod, domain),
        log_directory=log_directory,
        dns=dns,
        labels=labels,
        annotations=dict(metadata.get("annotations") or {}),
        cgroup_parent=cgroup_parent,
        namespaces=namespaces(spec),
        security=Security(privileged=any(map(_privileged, containers_of(pod))), seccomp=seccomp, selinux=_selinux(security)),
        sysctls={s["name"]: s["value"] for s in security.get("sysctls", ())},
        ports=tuple(_host_ports(spec)) if not spec.get("hostNetwork") else (),
    )


def container_spec(
    pod: Object,
    container: Object,
    attempt: int,
    image: ImageInfo,
    variables: Mapping[str, str],
    mounts: Sequence[MountSpec],
    devices: Sequence[tuple[str, str]] = (),
    target: str = "",
    place: NodeContext = NodeContext(),
) -> ContainerSpec:
    """Return one run of a container; target: the container whose processes it shall see.

    Raises MissingSource where its security rules cannot be kept.
    """
    metadata, spec = pod["metadata"], pod["spec"]
    name, limits = container["name"], resources(pod, container, place.memory)
    return ContainerSpec(
        name=name,
        attempt=attempt,
        image=image.id,
        command=tuple(expand(part, variables) for part in container.get("command", ())),
        args=tuple(expand(part, variables) for part in container.get("args", ())),
        working_dir=container.get("workingDir", ""),
        environment=tuple(variables.items()),
        mounts=tuple(mounts),
        labels={NAME: metadata["name"], NAMESPACE: metadata["namespace"], POD_UID: metadata["uid"], CONTAINER: name},
        annotations={
            "io.kubernetes.container.hash": _digest(container),
            "io.kubernetes.container.image": container["image"],
            RESOURCES: json.dumps(asdict(limits)),
        },
        log_path=f"{name}/{attempt}.log",
        resources=limits,
        security=security(pod, container, image, place.seccomp_profiles, place.seccomp_default),
        namespaces=replace(namespaces(spec), pid="target", target=target) if target else namespaces(spec),
        devices=tuple(devices),
        stdin=bool(container.get("stdin")),
        stdin_once=bool(container.get("stdinOnce")),
        tty=bool(container.get("tty")),
    )


def namespaces(spec: Object) -> Namespaces:
    """Return whose namespaces the pod's containers are in."""
    pid = "node" if spec.get("hostPID") else "pod" if spec.get("shareProcessNamespace") else "container"
    return Namespaces(
        network="node" if spec.get("hostNetwork") else "pod",
        pid=pid,  # type: ignore[arg-type]
        ipc="node" if spec.get("hostIPC") else "pod",
    )


def resources(pod: Object, container: Object, capacity: int = 0) -> Resources:
    """Return the limits of a container's cgroup on a node with that many bytes of memory; where it has none, the pod's are its own."""
    given = container.get("resources") or {}
    requests, limits = given.get("requests") or {}, given.get("limits") or {}
    whole = (pod["spec"].get("resources") or {}).get("limits") or {}
    limits = limits | {n: whole[n] for n in POD_LEVEL if n in whole and not to_milli(str(limits.get(n, "0")))}
    found = _limited(to_milli(requests.get("cpu", limits.get("cpu", "0"))), limits)
    return replace(found, oom_score_adj=oom_score(pod, container, capacity))


def pod_resources(pod: Object) -> Resources:
    """Return the limits of the cgroup that all of a pod's containers share. Source: upstream's ResourceConfigForPod."""
    return _limited(cpu_request(pod), format_resources(effective_pod_limits(pod)))


def cpu_request(pod: Object) -> int:
    """Return the cpu that a pod asks for in all, in thousandths of one."""
    return to_milli(str(total_pod_resources(pod, "requests", overhead=True).get("cpu", ZERO)))


def shares(milli: int) -> int:
    """Return the shares of cgroup v1 for thousandths of a cpu. Source: upstream's MilliCPUToShares."""
    return min(max(milli * SHARES_PER_CPU // 1000, SHARES_LEAST), SHARES_MOST)


def _limited(milli: int, limits: Mapping[str, str]) -> Resources:
    """Return a part of the cpu, by what is asked for in thousandths of one, and limits of cpu and memory."""
    quota = to_milli(limits["cpu"]) * CPU_PERIOD // 1000 if "cpu" in limits else 0
    return Resources(
        cpu_shares=shares(milli),
        cpu_quota=max(quota, 1000) if quota else 0,
        cpu_period=CPU_PERIOD,
        memory=to_int(limits["memory"]) if "memory" in limits else 0,
    )


def security(pod: Object, container: Object, image: ImageInfo, profiles: str = "", seccomp_default: str = "Unconfined") -> Security:
    """Return what a container's process may do, the container's own rules over the pod's. Raises MissingSource."""
    of_pod, own = pod["spec"].get("securityContext") or {}, container.get("securityContext") or {}
    user = own.get("runAsUser", of_pod.get("runAsUser"))
    if own.get("runAsNonRoot", of_pod.get("runAsNonRoot")):
        effective = user if user is not None else image.user
        metadata = pod["metadata"]
        where = f'(pod: "{metadata["name"]}_{metadata["namespace"]}({metadata["uid"]})", container: {container["name"]})'
        if effective is None:
            words = f"image has non-numeric user ({image.user_name}), cannot verify user is non-root"
            raise MissingSource(f"container has runAsNonRoot and {words} {where}")
        if not 0 <= effective <= MAX_USER_ID:  # a runtime that cuts it to 32 bits may get 0
            raise MissingSource(f"container has runAsNonRoot and image has an invalid user id ({effective}) {where}")
        if effective == 0 and user == 0:
            raise MissingSource(f"container's runAsUser breaks non-root policy {where}")
        if effective == 0:
            raise MissingSource(f"container has runAsNonRoot and image will run as root {where}")
    capabilities = own.get("capabilities") or {}
    groups = [*of_pod.get("supplementalGroups", ()), *([of_pod["fsGroup"]] if "fsGroup" in of_pod else ())]
    return Security(
        privileged=bool(own.get("privileged")),
        user=user,
        group=own.get("runAsGroup", of_pod.get("runAsGroup")),
        groups=tuple(groups),
        read_only_root=bool(own.get("readOnlyRootFilesystem")),
        no_new_privileges=own.get("allowPrivilegeEscalation") is False,
        add_capabilities=tuple(capabilities.get("add", ())),
        drop_capabilities=tuple(capabilities.get("drop", ())),
        seccomp=_seccomp(own, profiles) or _seccomp(of_pod, profiles) or seccomp_default,
        apparmor=_apparmor(own) or _apparmor(of_pod),
        selinux=_selinux(own) or _selinux(of_pod),
        strict_groups=of_pod.get("supplementalGroupsPolicy") == "Strict",
    )


def _seccomp(context: Object, profiles: str) -> str:
    profile = context.get("seccompProfile") or {}
    if profile.get("type") == "Localhost":
        return f"{profiles}/{profile.get('localhostProfile', '')}"
    return str(profile.get("type", ""))


def _apparmor(context: Object) -> str:
    profile = context.get("appArmorProfile") or {}
    if profile.get("localhostProfile") in ("Unconfined", "unconfined", "RuntimeDefault"):  # Pod Security admits every Localhost profile
        raise MissingSource(f'"{profile["localhostProfile"]}" is not the name of a local AppArmor profile: set appArmorProfile.type')
    return str(profile.get("localhostProfile", "") if profile.get("type") == "Localhost" else profile.get("type", ""))


def _selinux(context: Object) -> tuple[str, str, str, str] | None:
    given = context.get("seLinuxOptions")
    return None if given is None else (given.get("user", ""), given.get("role", ""), given.get("type", ""), given.get("level", ""))


def _privileged(container: Object) -> bool:
    return bool((container.get("securityContext") or {}).get("privileged"))


def _host_ports(spec: Object) -> list[HostPort]:
    containers = [*spec["containers"], *sidecars(spec)]
    return [
        HostPort(port.get("protocol", "TCP"), port["containerPort"], port["hostPort"], port.get("hostIP", ""))
        for container in containers
        for port in container.get("ports", ())
        if port.get("hostPort")
    ]


def _digest(container: Object) -> str:
    return hashlib.sha256(json.dumps(container, sort_keys=True).encode()).hexdigest()[:16]
