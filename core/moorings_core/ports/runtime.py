"""The runtime port gives an agent the operations of CRI, with plain Python values. Times are in seconds since the epoch.

Contract suite: moorings_testing.contracts.runtime.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple, Protocol, runtime_checkable

from .errors import MooringsError
from .runtime_specs import ContainerSpec as ContainerSpec
from .runtime_specs import HostPort as HostPort
from .runtime_specs import MountSpec as MountSpec
from .runtime_specs import Namespace as Namespace
from .runtime_specs import Namespaces as Namespaces
from .runtime_specs import Resources as Resources
from .runtime_specs import SandboxSpec as SandboxSpec
from .runtime_specs import Security as Security

POD_UID = "io.kubernetes.pod.uid"
"""The label that every sandbox and container has: its pod's uid."""
SHIM_GROUP = "io.containerd.runc.v2.group"
"""Annotation: containerd runs sandboxes with the same value under one shim."""


class RuntimeFailure(MooringsError):
    """The runtime refused a call or failed. The message is the runtime's own.

    Attributes:
        code: The name of the gRPC status code.
    """

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


class RuntimeUnreachable(RuntimeFailure):
    """The runtime did not answer, as during a restart. Its containers may still be running, and the call may have taken effect."""


@dataclass(frozen=True, slots=True)
class RuntimeContext:
    """The context in which a runtime backend is created.

    Attributes:
        socket: Where the node's container runtime listens.
        cores: The node's share of its machine's cores.
        crowded: Whether so many nodes share the machine that saving memory and PIDs matters more than isolating pods' helper processes.
    """

    socket: Path
    cores: float = 1
    crowded: bool = False


@dataclass(frozen=True, slots=True)
class Credentials:
    """The credentials for an image registry.

    Attributes:
        username: The account's name.
        password: Its password, which `repr` omits.
    """

    username: str
    password: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class SandboxState:
    """A sandbox as the runtime lists it.

    Attributes:
        id: The runtime's ID for it.
        name: The pod's name.
        namespace: The pod's Kubernetes namespace.
        uid: The pod's UID.
        attempt: The attempt from its specification.
        ready: Whether it is running and can take containers.
        created: When it was created.
        labels: The labels from its specification.
    """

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
    """A container as the runtime lists it.

    Attributes:
        id: The runtime's ID for it.
        sandbox: Its sandbox's ID.
        name: Its name within its pod.
        attempt: The attempt from its specification.
        state: "created", "running", "exited" or "unknown".
        created: When it was created.
        labels: The labels from its specification.
        image: The ID or a digest of its image.
    """

    id: str
    sandbox: str
    name: str
    attempt: int
    state: str
    created: float
    labels: Mapping[str, str] = field(default_factory=dict)
    image: str = ""


@dataclass(frozen=True, slots=True)
class ContainerDetail:
    """The full status of a container, which `Runtime.inspect` returns.

    Attributes:
        state: "created", "running", "exited" or "unknown".
        started: When it started, or 0 if it has not.
        finished: When it exited, or 0 if it has not.
        exit_code: Its exit code, once it has exited.
        reason: A word that explains its state, such as "OOMKilled".
        message: A longer explanation.
        image: The name of its image.
        image_ref: The ID or a digest of its image.
        log_path: The path of its log on the node.
        annotations: The annotations from its specification.
    """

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
    """A measurement of the resources that a running container uses.

    Attributes:
        container: The container's ID.
        name: Its name within its pod.
        labels: The labels from its specification.
        at: When it was measured.
        cpu: The CPU time since its start, in seconds.
        memory: Its working set, in bytes.
        disk: The size of its own files, in bytes.
        memory_stats: Further memory figures, named as in the summary API, such as usageBytes and rssBytes.
        inodes: The number of inodes that its own files use.
        disk_at: When its files were counted.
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


class ImageInfo(NamedTuple):
    """The identity and default user of a local image.

    Attributes:
        id: The image's ID.
        digests: Its repository digests.
        user: The user's numeric ID, or None if the image gives a name.
        user_name: The user's name, if the image gives one.
    """

    id: str
    digests: tuple[str, ...]
    user: int | None
    user_name: str


class StoredImage(NamedTuple):
    """An image that is stored on the node.

    Attributes:
        id: The image's ID.
        names: Its tags and digests.
        size: Its size in bytes.
        pinned: Whether the runtime itself needs it, like the image of sandboxes.
    """

    id: str
    names: tuple[str, ...]
    size: int
    pinned: bool


class Download(NamedTuple):
    """The progress of downloading one part of an image.

    Attributes:
        received: The bytes received so far.
        size: The part's size in bytes.
    """

    received: int
    size: int


class ExecResult(NamedTuple):
    """The result of a command in a container.

    Attributes:
        stdout: Its standard output.
        stderr: Its standard error.
        code: Its exit code.
    """

    stdout: bytes
    stderr: bytes
    code: int


class Conditions(NamedTuple):
    """The readiness of a runtime.

    Attributes:
        ready: Whether the runtime itself works.
        network_ready: Whether it considers its pod network ready.
        message: An explanation of whatever is not ready.
    """

    ready: bool
    network_ready: bool
    message: str


class CniDirectories(NamedTuple):
    """The directories in which a runtime looks for CNI files.

    Attributes:
        configurations: The directory of the configuration lists.
        plugins: The directory of the plugins that they name.
    """

    configurations: Path
    plugins: Path


class Features(NamedTuple):
    """The optional abilities and settings of a runtime."""

    systemd_cgroups: bool = False
    """Whether its cgroups are slices and scopes of systemd, and not directories that it makes itself."""
    strict_groups: bool = False
    """Whether a process can have the given supplemental groups alone, without those that the image gives its user."""
    recursive_read_only: frozenset[str] = frozenset()
    """The handlers that support recursively read-only mounts. "" is the default handler."""
    cni: CniDirectories | None = None
    """Where the runtime looks for CNI files, or None if it does not say."""
    cdi: bool = False
    """Whether it gives containers their `cdi_devices`."""


@runtime_checkable
class NamesCniNetwork(Protocol):
    """A runtime that can say which CNI configuration it has read."""

    async def cni_network(self) -> str:
        """Return the configuration's name, or ""."""


class Runtime(Protocol):
    """A container runtime. Sandboxes and containers are passed by ID, and stopping or removing one that is gone succeeds.

    Every method can raise `RuntimeFailure`, and raises `RuntimeUnreachable` while the runtime does not answer.
    """

    async def version(self) -> tuple[str, str]:
        """Return the runtime's name and version."""

    async def features(self) -> Features:
        """Return the runtime's optional abilities, which don't change while it runs."""

    async def conditions(self) -> Conditions:
        """Return whether pods can run."""

    async def run_sandbox(self, spec: SandboxSpec) -> str:
        """Make a sandbox with its network and return its id."""

    async def stop_sandbox(self, sandbox: str) -> None:
        """Stop all processes in a sandbox, and release its addresses."""

    async def remove_sandbox(self, sandbox: str) -> None:
        """Remove a sandbox and its containers."""

    async def sandboxes(self, uid: str | None = None) -> Sequence[SandboxState]:
        """Return all sandboxes, or those of the pod with this UID."""

    async def reap(self) -> Sequence[str]:
        """Stop the sandboxes that the runtime had lost track of at both this call and the previous one, and return their IDs.

        Raises:
            OSError: Their processes can't be listed or stopped.
        """

    async def sandbox_addresses(self, sandbox: str) -> tuple[str, ...]:
        """Return the sandbox's IP addresses."""

    async def sandbox_image(self, sandbox: str) -> str:
        """Return the image of a sandbox's own process, "" where the runtime does not say."""

    async def sandbox_pid(self, sandbox: str) -> int:
        """Return the PID, as the node sees it, of a process in the sandbox's namespaces, or 0 if the runtime does not say."""

    async def create_container(self, sandbox: str, spec: ContainerSpec, sandbox_spec: SandboxSpec) -> str:
        """Make a container and return its id.

        Args:
            sandbox: The sandbox's ID.
            spec: The container's configuration.
            sandbox_spec: The configuration that the sandbox was created with.
        """

    async def start_container(self, container: str) -> None:
        """Start a container. After a transient failure before its program has run, the container may be gone."""

    async def stop_container(self, container: str, grace: float) -> None:
        """Send the stop signal and, after `grace` seconds, SIGKILL.

        Args:
            container: The container's ID.
            grace: The time that the container gets to exit, in seconds.
        """

    async def update_container(self, container: str, resources: Resources) -> None:
        """Change a running container's limits. A value of 0 keeps a limit, and a `cpu_quota` of -1 removes the quota.

        Args:
            container: The container's ID.
            resources: The new limits.
        """

    async def usage(self) -> Sequence[ContainerUsage]:
        """Return the resource usage of all running containers."""

    async def remove_container(self, container: str) -> None:
        """Remove a container."""

    async def reopen_log(self, container: str) -> None:
        """Continue a container's log in a new file at the same path, as after the old file was renamed."""

    async def containers(self, uid: str | None = None) -> Sequence[ContainerState]:
        """Return all containers, or those of the pod with this UID."""

    async def inspect(self, container: str) -> ContainerDetail:
        """Return a container's full status."""

    async def exec(self, container: str, command: Sequence[str], timeout: float) -> ExecResult:
        """Run a command in a container, and wait for its result.

        Args:
            container: The container's ID.
            command: The program and its arguments.
            timeout: The time limit, in seconds.

        Raises:
            TimeoutError: The command has not finished after `timeout` seconds.
        """

    async def exec_url(self, container: str, command: Sequence[str], *, stdin: bool, stdout: bool, stderr: bool, tty: bool) -> str:
        """Return a URL that runs a command in a container, and carries the chosen streams.

        Args:
            container: The container's ID.
            command: The program and its arguments.
            stdin: Whether to carry standard input.
            stdout: Whether to carry standard output.
            stderr: Whether to carry standard error.
            tty: Whether the process uses a terminal.
        """

    async def attach_url(self, container: str, *, stdin: bool, stdout: bool, stderr: bool, tty: bool) -> str:
        """Return a URL that carries the chosen streams of a container's main process.

        Args:
            container: The container's ID.
            stdin: Whether to carry standard input.
            stdout: Whether to carry standard output.
            stderr: Whether to carry standard error.
            tty: Whether the process uses a terminal.
        """

    async def port_forward_url(self, sandbox: str, ports: Sequence[int]) -> str:
        """Return a URL that forwards connections to a sandbox's ports.

        Args:
            sandbox: The sandbox's ID.
            ports: The port numbers inside the sandbox.
        """

    async def image(self, name: str) -> ImageInfo | None:
        """Return a local image, or None."""

    async def pull(self, name: str, credentials: Credentials | None = None) -> str:
        """Pull an image without a deadline, and return its reference. Callers pass `credentials` only if they have some.

        Args:
            name: The image's name, with any tag or digest.
            credentials: The credentials for the image's registry.
        """

    async def use_mirrors(self, mirrors: Mapping[str, Sequence[str]]) -> None:
        """Replace the mirror URLs that pulls try first, by registry. If mirrors can't be configured, pulls continue without them."""

    async def downloads(self) -> Mapping[str, Download] | None:
        """Return the unfinished downloads of all pulls, None where the runtime does not tell."""

    async def images(self) -> Sequence[StoredImage]:
        """Return all local images."""

    async def remove_image(self, image: str) -> None:
        """Delete an image, by its id, with all of its names."""

    async def image_filesystem(self) -> Path:
        """Return a directory on the file system of the images."""

    async def mount_image(self, image: str, target: Path) -> None:
        """Mount the image with this ID read-only on a directory.

        Args:
            image: The ID of an image that the runtime already has.
            target: The directory to mount it on.
        """

    async def unmount_image(self, target: Path) -> None:
        """Undo `mount_image`."""

    async def close(self) -> None:
        """Release the connection."""
