"""The runtime port: what an agent needs of a container runtime. What CRI offers, in plain values; times are seconds since 1970.

Contract suite: moorings_testing.contracts.runtime.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Literal, NamedTuple, Protocol, runtime_checkable

from .errors import MooringsError

Namespace = Literal["pod", "container", "node", "target"]
POD_UID = "io.kubernetes.pod.uid"
"""The label that every sandbox and container has: its pod's uid."""
SHIM_GROUP = "io.containerd.runc.v2.group"
"""Annotation: containerd runs sandboxes with the same value under one shim"""


class RuntimeFailure(MooringsError):
    """The runtime refused or failed; `code` is the gRPC code's name and the text is the runtime's own."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


class RuntimeUnreachable(RuntimeFailure):
    """The runtime did not answer, as while it is restarted: this says nothing of its containers, and what was asked may have been done."""


@dataclass(frozen=True, slots=True)
class RuntimeContext:
    """What a runtime backend is given. socket: where the node's container runtime listens. cores: the node's share of its machine's.

    crowded: so many nodes share the machine that memory and PIDs count for more than the isolation of pods' helper processes.
    """

    socket: Path
    cores: float = 1
    crowded: bool = False


@dataclass(frozen=True, slots=True)
class Credentials:
    """What is shown to a registry of images."""

    username: str
    password: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class Resources:
    """Limits of a cgroup: shares and quota of cpu (quota per period, microseconds), memory in bytes; 0: none."""

    cpu_shares: int = 0
    cpu_quota: int = 0
    cpu_period: int = 0
    memory: int = 0
    oom_score_adj: int = 0


@dataclass(frozen=True, slots=True)
class Security:
    """What a process may do. seccomp: "RuntimeDefault", "Unconfined" or a profile's path."""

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
    """As seccomp, but a profile's name; "" is the runtime's own choice"""
    selinux: tuple[str, str, str, str] | None = None
    """(user, role, type, level)"""
    strict_groups: bool = False
    """Whether `groups` are all that it has: those that the image gives its user don't count"""


@dataclass(frozen=True, slots=True)
class Namespaces:
    """Whose namespaces a container shares; target: the container whose processes it sees, where pid is "target"."""

    network: Namespace = "pod"
    pid: Namespace = "container"
    ipc: Namespace = "pod"
    target: str = ""


@dataclass(frozen=True, slots=True)
class HostPort:
    """A port of the node that leads to a pod."""

    protocol: str
    container_port: int
    host_port: int
    host_ip: str = ""


@dataclass(frozen=True, slots=True)
class SandboxSpec:
    """A pod's shell: its namespaces, name resolution and cgroup."""

    name: str
    namespace: str
    uid: str
    attempt: int
    hostname: str
    log_directory: str
    dns: tuple[tuple[str, ...], tuple[str, ...], tuple[str, ...]]
    """(servers, searches, options)"""
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    cgroup_parent: str = ""
    namespaces: Namespaces = Namespaces()
    security: Security = Security()
    sysctls: Mapping[str, str] = field(default_factory=dict)
    ports: tuple[HostPort, ...] = ()
    handler: str = ""
    """Which of the runtime's ways to make containers the pod's RuntimeClass names; "" is the runtime's own choice"""


@dataclass(frozen=True, slots=True)
class MountSpec:
    """A directory, file or device of the node inside a container. propagation: "", "HostToContainer" or "Bidirectional"."""

    host: str
    container: str
    read_only: bool = False
    propagation: str = ""
    recursive: bool = False
    """Whether what is mounted below is read-only, too"""


@dataclass(frozen=True, slots=True)
class ContainerSpec:
    """A container in a sandbox. log_path is relative to the sandbox's log directory."""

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
    """(path on the node, path in the container)"""
    read_only_devices: frozenset[str] = frozenset()
    """Those that it may only read, by their path in the container"""
    stdin: bool = False
    stdin_once: bool = False
    tty: bool = False
    cdi_devices: tuple[str, ...] = ()
    """Qualified names of the Container Device Interface; only for a runtime with `Features.cdi`"""


@dataclass(frozen=True, slots=True)
class SandboxState:
    """A sandbox as the runtime has it."""

    id: str
    name: str
    namespace: str
    uid: str
    attempt: int
    ready: bool
    created: float
    labels: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class ContainerState:
    """A container as the runtime has it. state: "created", "running", "exited", "unknown"."""

    id: str
    sandbox: str
    name: str
    attempt: int
    state: str
    created: float
    labels: Mapping[str, str] = field(default_factory=dict)
    image: str = ""
    """The id or a digest of its image"""


@dataclass(frozen=True, slots=True)
class ContainerDetail:
    """What only a closer look at a container tells."""

    state: str
    started: float
    finished: float
    exit_code: int
    reason: str
    message: str
    image: str
    image_ref: str
    log_path: str
    annotations: Mapping[str, str]


class ContainerUsage(NamedTuple):
    """What a container that runs uses at a time: cpu in seconds since its start, working set and own files in bytes.

    memory_stats: what else is counted of its memory, by the names of the summary API (usageBytes, rssBytes ...).
    """

    container: str
    name: str
    labels: Mapping[str, str]
    at: float
    cpu: float
    memory: int
    disk: int
    memory_stats: Mapping[str, int] = MappingProxyType({})
    inodes: int = 0
    disk_at: float = 0
    """When its files were counted"""


class ImageInfo(NamedTuple):
    """A local image; user is its default user, None where it names one that is no number."""

    id: str
    digests: tuple[str, ...]
    user: int | None
    user_name: str


class StoredImage(NamedTuple):
    """An image on the node. names: its tags and digests; pinned: the runtime needs it, as that of sandboxes."""

    id: str
    names: tuple[str, ...]
    size: int
    pinned: bool


class Download(NamedTuple):
    """A part of an image that is being fetched, in bytes."""

    received: int
    size: int


class ExecResult(NamedTuple):
    """What a command in a container printed, and its exit code."""

    stdout: bytes
    stderr: bytes
    code: int


class Conditions(NamedTuple):
    """Whether the runtime works, and what it says of its network."""

    ready: bool
    network_ready: bool
    message: str


class CniDirectories(NamedTuple):
    """Where a runtime looks for CNI configuration lists, and for the plugins that they name."""

    configurations: Path
    plugins: Path


class Features(NamedTuple):
    """What a runtime can do beyond the least, and who makes its cgroups."""

    systemd_cgroups: bool = False
    """Whether its cgroups are slices and scopes of systemd, and not directories that it makes itself"""
    strict_groups: bool = False
    """Whether a process can have the given supplemental groups alone, without those that the image gives its user"""
    recursive_read_only: frozenset[str] = frozenset()
    """The handlers that can have what is mounted below a read-only mount read-only, too; "" is the runtime's own choice"""
    cni: CniDirectories | None = None
    """None where the runtime does not say"""
    cdi: bool = False
    """Whether it gives containers their `cdi_devices`"""


@runtime_checkable
class NamesCniNetwork(Protocol):
    """A runtime that can say which CNI configuration it has read."""

    async def cni_network(self) -> str:
        """Return the configuration's name, or ""."""


class Runtime(Protocol):
    """A container runtime. Every method raises RuntimeFailure; stopping and removing what is gone is no error.

    RuntimeUnreachable is raised as long as the runtime does not answer.
    """

    async def version(self) -> tuple[str, str]:
        """Return (name, version)."""

    async def features(self) -> Features:
        """Return what it can do; that stays as it is while it runs."""

    async def conditions(self) -> Conditions:
        """Return whether pods can run."""

    async def run_sandbox(self, spec: SandboxSpec) -> str:
        """Make a sandbox with its network and return its id."""

    async def stop_sandbox(self, sandbox: str) -> None:
        """End everything in a sandbox and give its addresses back."""

    async def remove_sandbox(self, sandbox: str) -> None:
        """Forget a sandbox and its containers."""

    async def sandboxes(self, uid: str | None = None) -> Sequence[SandboxState]:
        """Return all sandboxes, or those of one pod."""

    async def reap(self) -> Sequence[str]:
        """End what runs and the runtime has lost track of, if it was so the last time too; return its ids. Raises also OSError."""

    async def sandbox_addresses(self, sandbox: str) -> tuple[str, ...]:
        """Return the sandbox's IP addresses."""

    async def sandbox_image(self, sandbox: str) -> str:
        """Return the image of a sandbox's own process, "" where the runtime does not say."""

    async def sandbox_pid(self, sandbox: str) -> int:
        """Return the node's id of a process in the sandbox's namespaces, 0 where the runtime does not say."""

    async def create_container(self, sandbox: str, spec: ContainerSpec, sandbox_spec: SandboxSpec) -> str:
        """Make a container and return its id."""

    async def start_container(self, container: str) -> None:
        """Start a container. If that fails for a passing reason before its program has run, the container may be gone."""

    async def stop_container(self, container: str, grace: float) -> None:
        """Send the stop signal and, after `grace` seconds, SIGKILL."""

    async def update_container(self, container: str, resources: Resources) -> None:
        """Change the limits of a container that runs; 0 leaves one as it is, a cpu_quota of -1 takes it away."""

    async def usage(self) -> Sequence[ContainerUsage]:
        """Return what the containers that run use."""

    async def remove_container(self, container: str) -> None:
        """Forget a container."""

    async def reopen_log(self, container: str) -> None:
        """Go on with a new file at the path of a container's log, as after the old one was renamed."""

    async def containers(self, uid: str | None = None) -> Sequence[ContainerState]:
        """Return all containers, or those of one pod."""

    async def inspect(self, container: str) -> ContainerDetail:
        """Look closer at a container."""

    async def exec(self, container: str, command: Sequence[str], timeout: float) -> ExecResult:
        """Run a command in a container. Raises TimeoutError after `timeout` seconds."""

    async def exec_url(self, container: str, command: Sequence[str], *, stdin: bool, stdout: bool, stderr: bool, tty: bool) -> str:
        """Return where to stream a command."""

    async def attach_url(self, container: str, *, stdin: bool, stdout: bool, stderr: bool, tty: bool) -> str:
        """Return where to stream the main process."""

    async def port_forward_url(self, sandbox: str, ports: Sequence[int]) -> str:
        """Return where to stream a port."""

    async def image(self, name: str) -> ImageInfo | None:
        """Return a local image, or None."""

    async def pull(self, name: str, credentials: Credentials | None = None) -> str:
        """Fetch an image and return its reference. credentials are given only where there are some. It has no deadline."""

    async def use_mirrors(self, mirrors: Mapping[str, Sequence[str]]) -> None:
        """Have pulls try these URLs first, by registry, in place of those given before. Where it can't, pulls go on without."""

    async def downloads(self) -> Mapping[str, Download] | None:
        """Return the unfinished downloads of all pulls, None where the runtime does not tell."""

    async def images(self) -> Sequence[StoredImage]:
        """Return all local images."""

    async def remove_image(self, image: str) -> None:
        """Delete an image, by its id, with all of its names."""

    async def image_filesystem(self) -> Path:
        """Return a directory on the file system of the images."""

    async def mount_image(self, image: str, target: Path) -> None:
        """Mount an image, by its id, as a directory to read."""

    async def unmount_image(self, target: Path) -> None:
        """Take such a mount back."""

    async def close(self) -> None:
        """Release the connection."""
