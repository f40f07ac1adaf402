"""Creates pod sandboxes and starts containers. Each step returns when to retry (seconds), or None on success."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from moorings_core.base.values.quantity import to_int
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import RUNTIME_CLASSES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.ports.objects import Object, namespace_of, uid_of
from moorings_core.ports.runtime import ImageInfo, MountSpec, Runtime, RuntimeFailure, RuntimeUnreachable, SandboxSpec

from . import sandbox_seccomp
from .cgroups import PodCgroups
from .container_spec import NodeContext, container_spec, sandbox_spec
from .containers import container_event, container_named
from .dns_config import HostnameError, hosts_file, pod_dns
from .environment import EnvFiles, environment, service_variables
from .handlers import HandlerResult, HandlerRunner
from .image_manager import ImageManager, ImageNotReady
from .image_pull_secrets import PullSecrets
from .pod_actions import StartContainer
from .pod_logs import log_paths
from .pod_state import PodSettings, PodState
from .runtime_pod_status import RuntimePodStatus
from .volumes import env_file_reader
from .volumes.referenced_objects import Snapshot
from .volumes.volume_manager import VolumeManager, container_mounts, read_only_volumes

RETRY_SECONDS = 2.0
SANDBOX_RETRY_SECONDS = 1.0
HOPELESS_SECONDS = 10.0
REPEAT_SECONDS = 30.0
"""How often the same failure has an event, however often it is tried again"""


@dataclass(frozen=True, slots=True)
class Prepared:
    """What a pod's containers are made from: what it refers to, and where its volumes are."""

    snapshot: Snapshot
    paths: Mapping[str, str]
    at: float


@dataclass(frozen=True, slots=True)
class PodSync:
    """One look at a pod: its object with the status of now, what the runtime has, what is kept of it."""

    pod: Object
    observed: RuntimePodStatus
    state: PodState
    cdi_devices: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """by container"""


class PodStarter:
    """Starts pods of one node."""

    def __init__(
        self,
        client: Client,
        runtime: Runtime,
        handlers: HandlerRunner,
        images: ImageManager,
        volumes: VolumeManager,
        cgroups: PodCgroups,
        services: Informer,
        settings: PodSettings,
        events: EventRecorder,
    ) -> None:
        self._client, self._runtime, self._handlers, self._images = client, runtime, handlers, images
        self._volumes, self._cgroups, self._services = volumes, cgroups, services
        services.add_index("namespace", lambda service: (namespace_of(service),))
        self._settings, self._events, self._secrets = settings, events, PullSecrets(client, events)
        seccomp = "RuntimeDefault" if settings.kubelet.seccomp_default else "Unconfined"
        self._place = NodeContext(str(settings.root / "seccomp"), to_int(settings.allocatable.get("memory", "0")), seccomp)
        self._sandbox_profile = str(sandbox_seccomp.install(settings.root))
        self.is_network_changing = False

    async def sandbox(self, pod: Object, observed: RuntimePodStatus, attempt: int) -> float | None:
        """Make the pod's sandbox. What an earlier one still holds, its address above all, is given back first."""
        if pod["spec"].get("hostUsers") is False:
            self._cannot(pod, "this node's container runtime cannot give pods user namespaces (hostUsers: false)")
            return HOPELESS_SECONDS
        if self.is_network_changing and not pod["spec"].get("hostNetwork"):
            return SANDBOX_RETRY_SECONDS
        await asyncio.to_thread(self._settings.log_directory(pod).mkdir, parents=True, exist_ok=True)
        if observed.sandboxes:
            self._events.event(pod, "Normal", "SandboxChanged", "The pod's sandbox has stopped, so a new one is being created")
        try:
            for old in observed.sandboxes:
                await self._runtime.stop_sandbox(old.id)
            spec = replace(self._sandbox_spec(pod, attempt), handler=await self._handler(pod))
            await self._runtime.run_sandbox(spec)
            await asyncio.to_thread(self._cgroups.limit, pod)
        except RuntimeUnreachable:
            return SANDBOX_RETRY_SECONDS
        except (ApiError, RuntimeFailure, HostnameError) as error:
            self._cannot(pod, f"Failed to create pod sandbox: {error}")
            return SANDBOX_RETRY_SECONDS
        return None

    async def containers(self, look: PodSync, operations: Sequence[StartContainer], prepared: Prepared) -> list[float | None]:
        """Start containers in order, each after the postStart hook of the one before. One that fails holds no other up.

        Proxies of service meshes rely on that order to be up before the application. On a busy node, containerd also fails
        simultaneous starts in one sandbox, which race for its shim's socket.
        Source: upstream's pkg/kubelet/kuberuntime/kuberuntime_manager.go, SyncPod.
        """
        retries = []
        for operation in operations:
            if look.state.unwanted.is_set():
                break
            retries.append(await self.container(look, operation, prepared))
        return retries

    async def container(self, look: PodSync, operation: StartContainer, prepared: Prepared) -> float | None:
        """Make and start one run of a container."""
        pod, waiting, name = look.pod, look.state.waiting, operation.name
        container = container_named(pod, name)
        assert container is not None
        try:
            shown = partial(self._secrets.credentials, pod, container["image"])
            record = partial(container_event, self._events, pod, name)
            image = await look.state.unless_unwanted(self._images.ensure(container, record, pod, shown))
            if image is None:
                return None
            container_id = await self._create(look, container, operation.attempt, image, prepared)
        except ImageNotReady as error:
            if waiting.get(name, ("", ""))[0] != error.reason:
                container_event(self._events, pod, name, "Warning", "Failed", f"Error: {error.reason}")
            waiting[name] = (error.reason, str(error))
            return error.after
        except RuntimeUnreachable:
            return RETRY_SECONDS
        except (MooringsError, OSError) as error:
            reason = "CreateContainerError" if isinstance(error, RuntimeFailure) else "CreateContainerConfigError"
            return self._failed(pod, waiting, name, reason, error)
        container_event(self._events, pod, name, "Normal", "Created", f"Container created: {name}")
        try:
            await self._runtime.start_container(container_id)
        except RuntimeUnreachable:
            return RETRY_SECONDS
        except RuntimeFailure as error:
            return self._failed(pod, waiting, name, "RunContainerError", error)
        waiting.pop(name, None)
        container_event(self._events, pod, name, "Normal", "Started", f"Container started: {name}")
        return await self._post_start(look, container, container_id)

    async def tidy(self, observed: RuntimePodStatus) -> None:
        """Remove old runs, with their logs: all but the newest and the previous one; and sandboxes without any."""
        used = {observed.sandbox.id} if observed.sandbox else set()
        for name, runs in observed.runs.items():
            kept = [run for run in (observed.latest(name), observed.previous(name), observed.cause) if run is not None]
            used |= {run.state.sandbox for run in kept} | {run.state.sandbox for run in runs if not run.exited}
            for run in runs:
                if run.exited and run not in kept:
                    await asyncio.to_thread(log_paths.remove, self._settings.root / log_paths.LOGS / log_paths.log_path(run.state))
                    await self._runtime.remove_container(run.state.id)
        if observed.sandbox is not None:
            for sandbox in observed.sandboxes:
                if sandbox.id not in used:
                    await self._runtime.remove_sandbox(sandbox.id)

    def address(self, pod: Object, observed: RuntimePodStatus) -> str:
        """Return where a pod's probes and hooks are sent to."""
        found = self._settings.addresses if pod["spec"].get("hostNetwork") else observed.addresses
        return next(iter(found), "")

    async def _create(self, look: PodSync, container: Object, attempt: int, image: ImageInfo, prepared: Prepared) -> str:
        pod, observed, sandbox = look.pod, look.observed, look.observed.sandbox
        assert sandbox is not None
        links = self._service_links(pod)
        files, own = await asyncio.to_thread(self._files, pod, container, attempt, observed.addresses, prepared.paths)
        variables = environment(container, pod, prepared.snapshot.text, links, self._settings.allocatable, files)
        directory = self._volumes.pod_directory(uid_of(pod))
        recursive = await self._has_recursive_read_only(pod, container)
        still = read_only_volumes(pod)
        mounts, devices = await asyncio.to_thread(
            container_mounts, container, prepared.paths, variables, directory, recursive=recursive, read_only=still, beside=own
        )
        mounts += own
        target = observed.latest(container.get("targetContainerName", ""))
        known = target.state.id if target else ""
        wanted = container_spec(pod, container, attempt, image, variables, mounts, devices, known, self._place)
        read_only = frozenset(device["devicePath"] for device in container.get("volumeDevices") or () if device["name"] in still)
        wanted = replace(wanted, read_only_devices=read_only)
        if cdi_devices := look.cdi_devices.get(container["name"]):
            from .dra.cdi_edits import with_cdi_devices

            wanted = await with_cdi_devices(wanted, cdi_devices, self._runtime)
        return await self._runtime.create_container(sandbox.id, wanted, self._sandbox_spec(pod, sandbox.attempt))

    async def _post_start(self, look: PodSync, container: Object, container_id: str) -> float | None:
        hook = (container.get("lifecycle") or {}).get("postStart")
        if not hook:
            return None
        answer = await look.state.unless_unwanted(self._hook(hook, container, container_id, self.address(look.pod, look.observed)))
        if answer is not None and not answer.success:
            name, text = container["name"], "PostStartHook failed" + (f": {answer.text}" if answer.text else "")
            look.state.waiting[name] = ("PostStartHookError", text)
            container_event(self._events, look.pod, name, "Warning", "FailedPostStartHook", text)
            container_event(self._events, look.pod, name, "Normal", "Killing", f"Container {name} failed its postStart hook")
            grace = float(look.pod["spec"].get("terminationGracePeriodSeconds", 30))
            await look.state.unless_unwanted(self._runtime.stop_container(container_id, grace))
        return None

    async def _hook(self, hook: Object, container: Object, container_id: str, address: str) -> HandlerResult:
        """Carry out a hook, once more where the runtime went away meanwhile: hooks are delivered at least once."""
        while await self._may_run(container_id):
            try:
                return await self._handlers.hook(hook, container, container_id, address)
            except RuntimeUnreachable:
                await asyncio.sleep(RETRY_SECONDS)
            except MooringsError as error:
                return HandlerResult(False, str(error))
        return HandlerResult(False, "the container has ended")

    async def _may_run(self, container_id: str) -> bool:
        """Whether a container runs, as far as is known while the runtime is away."""
        try:
            return (await self._runtime.inspect(container_id)).state == "running"
        except RuntimeUnreachable:
            return True
        except RuntimeFailure:
            return False

    async def _has_recursive_read_only(self, pod: Object, container: Object) -> bool:
        """Whether the runtime can have a container's mounts read-only with all below them. Raises ApiError."""
        wanted = any((m.get("recursiveReadOnly") or "Disabled") != "Disabled" for m in container.get("volumeMounts") or ())
        return wanted and await self._handler(pod) in self._settings.features.recursive_read_only

    async def _handler(self, pod: Object) -> str:
        """Return the runtime's handler that the pod's RuntimeClass names. Raises ApiError."""
        name = pod["spec"].get("runtimeClassName")
        return str((await self._client.get(RUNTIME_CLASSES, name))["handler"]) if name else ""

    def _sandbox_spec(self, pod: Object, attempt: int) -> SandboxSpec:
        settings = self._settings
        dns = pod_dns(pod, settings.dns, settings.node_dns())
        logs = str(settings.log_directory(pod))
        return sandbox_spec(pod, attempt, dns, logs, self._cgroups.parent(pod), self._sandbox_profile, settings.dns.domain)

    def _files(
        self, pod: Object, container: Object, attempt: int, addresses: Sequence[str], paths: Mapping[str, str]
    ) -> tuple[EnvFiles, list[MountSpec]]:
        """Return what `env_file_reader.read` and `_own_files` do, and make the directory of logs: one thread for all that is on disk."""
        (self._settings.log_directory(pod) / container["name"]).mkdir(parents=True, exist_ok=True)
        return env_file_reader.read(container, paths), self._own_files(pod, container, attempt, addresses)

    def _own_files(self, pod: Object, container: Object, attempt: int, addresses: Sequence[str]) -> list[MountSpec]:
        """Return the mounts of files that the agent itself writes: /etc/hosts and the termination message."""
        directory = self._volumes.pod_directory(uid_of(pod))
        directory.mkdir(parents=True, exist_ok=True)
        message = directory / "containers" / container["name"] / str(attempt)
        message.parent.mkdir(parents=True, exist_ok=True)
        message.touch()
        message.chmod(0o666)
        found = [MountSpec(str(message), container.get("terminationMessagePath") or "/dev/termination-log")]
        if "/etc/hosts" not in {m["mountPath"] for m in container.get("volumeMounts") or ()}:
            found.append(MountSpec(str(self._hosts(pod, directory, addresses)), "/etc/hosts"))
        return found

    def _hosts(self, pod: Object, directory: Path, addresses: Sequence[str]) -> Path:
        """Write /etc/hosts of a pod; on the node's network it begins as the node's own."""
        hosts = directory / "etc-hosts"
        node = Path("/etc/hosts") if pod["spec"].get("hostNetwork") else None
        hosts.write_text(hosts_file(pod, addresses, self._settings.dns.domain, node.read_text() if node and node.exists() else None))
        hosts.chmod(0o644)
        return hosts

    def _service_links(self, pod: Object) -> dict[str, str]:
        namespace = namespace_of(pod)
        wanted = () if pod["spec"].get("enableServiceLinks") is False else self._services.by_index("namespace", namespace)
        master = self._services.get("kubernetes", "default")
        return service_variables([*([master] if master else []), *(s for s in wanted if s is not master)])

    def _failed(self, pod: Object, waiting: dict[str, tuple[str, str]], name: str, reason: str, error: Exception) -> float:
        waiting[name] = (reason, str(error))
        container_event(self._events, pod, name, "Warning", "Failed", f"Error: {error}", every=REPEAT_SECONDS)
        return RETRY_SECONDS

    def _cannot(self, pod: Object, text: str) -> None:
        self._events.event(pod, "Warning", "FailedCreatePodSandBox", text, every=REPEAT_SECONDS)
