"""These values describe the sandboxes and containers that a runtime is asked to create. `runtime` exports them."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

Namespace = Literal["pod", "container", "node", "target"]
"""The owner of a Linux namespace that a container uses."""


@dataclass(frozen=True, slots=True)
class Resources:
    """The limits of a cgroup. A value of 0 means not set.

    Attributes:
        cpu_shares: The relative CPU weight.
        cpu_quota: The CPU time per period, in microseconds.
        cpu_period: The length of that period, in microseconds.
        memory: The memory limit, in bytes.
        oom_score_adj: The adjustment of the processes' score for the kernel's OOM killer.
    """

    cpu_shares: int = 0
    cpu_quota: int = 0
    cpu_period: int = 0
    memory: int = 0
    oom_score_adj: int = 0


@dataclass(frozen=True, slots=True)
class Security:
    """The identity and privileges of a process.

    Attributes:
        privileged: Whether it runs in privileged mode.
        user: Its user ID, or None for the image's.
        group: Its group ID, or None for the default.
        groups: Its supplemental group IDs.
        read_only_root: Whether its root file system is read-only.
        no_new_privileges: Whether it is barred from gaining privileges, as through setuid programs.
        add_capabilities: The Linux capabilities to add to the default set.
        drop_capabilities: The Linux capabilities to remove.
        seccomp: "RuntimeDefault", "Unconfined" or a profile's path.
        apparmor: "RuntimeDefault", "Unconfined", a profile's name, or "" to let the runtime choose.
        selinux: The SELinux user, role, type and level.
        strict_groups: Whether `groups` are its only supplemental groups, without those that the image gives its user.
    """

    privileged: bool = False
    user: int | None = None
    group: int | None = None
    groups: tuple[int, ...] = ()
    read_only_root: bool = False
    no_new_privileges: bool = False
    add_capabilities: tuple[str, ...] = ()
    drop_capabilities: tuple[str, ...] = ()
    seccomp: str = "Unconfined"
    apparmor: str = ""
    selinux: tuple[str, str, str, str] | None = None
    strict_groups: bool = False


@dataclass(frozen=True, slots=True)
class Namespaces:
    """The Linux namespaces that a container uses.

    Attributes:
        network: Whose network namespace it uses.
        pid: Whose PID namespace it uses.
        ipc: Whose IPC namespace it uses.
        target: The container whose processes it sees, if `pid` is "target".
    """

    network: Namespace = "pod"
    pid: Namespace = "container"
    ipc: Namespace = "pod"
    target: str = ""


@dataclass(frozen=True, slots=True)
class HostPort:
    """A port of the node that leads to a pod.

    Attributes:
        protocol: The transport protocol.
        container_port: The port in the pod.
        host_port: The port on the node.
        host_ip: The node's address to serve on, or "" for all.
    """

    protocol: str
    container_port: int
    host_port: int
    host_ip: str = ""


@dataclass(frozen=True, slots=True)
class SandboxSpec:
    """The specification of a sandbox, which holds a pod's namespaces, DNS settings and cgroup.

    Attributes:
        name: The pod's name.
        namespace: The pod's Kubernetes namespace.
        uid: The pod's UID.
        attempt: The number that tells successive sandboxes of one pod apart.
        hostname: The host name inside the sandbox.
        log_directory: The node's directory for the containers' logs.
        dns: The servers, search domains and options for resolv.conf.
        labels: The sandbox's labels, including `POD_UID`.
        annotations: The annotations to pass to the runtime.
        cgroup_parent: The pod's cgroup.
        namespaces: The Linux namespaces that it uses.
        security: The identity and privileges of its own process.
        sysctls: The kernel parameters to set inside it.
        ports: The node's ports to forward to it.
        handler: The runtime handler that the pod's RuntimeClass names, or "" for the default.
    """

    name: str
    namespace: str
    uid: str
    attempt: int
    hostname: str
    log_directory: str
    dns: tuple[tuple[str, ...], tuple[str, ...], tuple[str, ...]]
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    cgroup_parent: str = ""
    namespaces: Namespaces = Namespaces()
    security: Security = Security()
    sysctls: Mapping[str, str] = field(default_factory=dict)
    ports: tuple[HostPort, ...] = ()
    handler: str = ""


@dataclass(frozen=True, slots=True)
class MountSpec:
    """A mount of a node's directory, file or device in a container.

    Attributes:
        host: The path on the node.
        container: The path in the container.
        read_only: Whether the container may only read it.
        propagation: "", "HostToContainer" or "Bidirectional".
        recursive: Whether the mounts below a read-only mount are read-only too.
    """

    host: str
    container: str
    read_only: bool = False
    propagation: str = ""
    recursive: bool = False


@dataclass(frozen=True, slots=True)
class ContainerSpec:
    """The specification of a container in a sandbox.

    Attributes:
        name: The container's name within its pod.
        attempt: The number that tells successive containers of one name apart.
        image: The image to run.
        command: A replacement for the image's entry point, if not empty.
        args: The command's arguments.
        working_dir: The working directory, or "" for the image's.
        environment: The name and value of each environment variable.
        mounts: The node's paths to mount in it.
        labels: The container's labels, including `POD_UID`.
        annotations: The annotations to store with it.
        log_path: The log's path, relative to the sandbox's log directory.
        resources: The limits of its cgroup.
        security: The identity and privileges of its processes.
        namespaces: The Linux namespaces that it uses.
        devices: The path on the node and the path in the container of each device.
        read_only_devices: The devices that it may only read, by their path in the container.
        stdin: Whether it has a standard input to attach to.
        stdin_once: Whether that input closes when the first client detaches.
        tty: Whether it gets a terminal.
        cdi_devices: Qualified names of the Container Device Interface, only for a runtime with `Features.cdi`.
    """

    name: str
    attempt: int
    image: str
    command: tuple[str, ...]
    args: tuple[str, ...]
    working_dir: str
    environment: tuple[tuple[str, str], ...]
    mounts: tuple[MountSpec, ...]
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    log_path: str
    resources: Resources = Resources()
    security: Security = Security()
    namespaces: Namespaces = Namespaces()
    devices: tuple[tuple[str, str], ...] = ()
    read_only_devices: frozenset[str] = frozenset()
    stdin: bool = False
    stdin_once: bool = False
    tty: bool = False
    cdi_devices: tuple[str, ...] = ()
