"""The CRI client: `ports.runtime.Runtime` over CRI v1 (containerd, CRI-O)."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Any

import grpc
import grpc.aio
from google.protobuf.message import Message

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.protos import cri_pb2 as cri
from moorings_core.base.protos.channels import local_channel
from moorings_core.ports.runtime import (
    POD_UID,
    SHIM_GROUP,
    Conditions,
    ContainerDetail,
    ContainerSpec,
    ContainerState,
    ContainerUsage,
    Credentials,
    Download,
    ExecResult,
    Features,
    ImageInfo,
    Resources,
    RuntimeContext,
    RuntimeFailure,
    RuntimeUnreachable,
    SandboxSpec,
    SandboxState,
    StoredImage,
)

from . import (
    cni_cache,
    containerd_settings,
    exec_stdin,
    image_mounts,
    orphaned_namespaces,
    orphaned_sandboxes,
    registry_mirrors,
    shared_shim,
)
from .messages import (
    cni_directories,
    cni_network,
    container_config,
    container_resources,
    has_cdi,
    has_systemd_cgroups,
    sandbox_config,
    sandbox_image,
    sandbox_pid,
)

log = get_logger(__name__)
RUNTIME = "runtime.v1.RuntimeService"
IMAGES = "runtime.v1.ImageService"
CONTENT = "containerd.services.content.v1.Content"
CALL_SECONDS = 30.0
SANDBOX_SECONDS = 120.0
# These take CPU time, so further calls wait before their deadline begins: too many at once would all miss it, and again when retried
COSTLY = ("RunPodSandbox", "CreateContainer", "StartContainer", "StopPodSandbox", "RemovePodSandbox")
CALLS_PER_CORE = 16

CONTAINERD_NAMESPACE = (("containerd-namespace", containerd_settings.NAMESPACE),)
NANOSECONDS = 1e9
STATES = {0: "created", 1: "running", 2: "exited", 3: "unknown"}
MEMORY_STATS = {
    "availableBytes": "available_bytes",
    "usageBytes": "usage_bytes",
    "rssBytes": "rss_bytes",
    "pageFaults": "page_faults",
    "majorPageFaults": "major_page_faults",
}
"""What runtimes tell of a container's memory beside the working set: its names in the summary API, and in CRI"""
MAX_MESSAGE = 16 * 1024 * 1024
STARTING = "server is not initialized yet"
"""What containerd answers, with the code UNKNOWN, while it still reads what it had before. Source: containerd, instrumented_service.go."""


def create(context: RuntimeContext, parameters: Mapping[str, Any]) -> CriRuntime:
    """Return the runtime at the node's socket; nothing is sent yet."""
    return CriRuntime(context.socket, math.ceil(CALLS_PER_CORE * context.cores), share_shim=context.crowded)


class CriRuntime:
    """`ports.runtime.Runtime` over CRI."""

    def __init__(self, socket: Path, at_once: int = CALLS_PER_CORE, *, share_shim: bool = False) -> None:
        """at_once: how many calls of each costly method may be under way. share_shim: ask for one shim for all pods."""
        self._mirrors_problem, self._share_shim = "", share_shim
        self._turns = {method: asyncio.Semaphore(at_once) for method in COSTLY}
        if share_shim:
            self._turns |= dict.fromkeys(shared_shim.EXCLUSIVE, asyncio.Semaphore(1))
        self._socket, self._starting, self._suspects, self._name = socket, 0, set[str](), ""
        self._shared_shims: tuple[object, bool] = None, False
        self._swept: object = None
        """The start of containerd for which the namespaces that earlier ones left were removed"""
        self._channel = local_channel(f"unix://{socket}", ("grpc.max_receive_message_length", MAX_MESSAGE))

    async def close(self) -> None:
        """Close the connection."""
        await self._channel.close()

    async def version(self) -> tuple[str, str]:
        """Return (name, version)."""
        answer = await self._call("Version", cri.VersionRequest(), cri.VersionResponse)
        return answer.runtime_name, answer.runtime_version

    async def features(self) -> Features:
        """Return what it can do: runtimes of later versions say so."""
        found = await self._call("Status", cri.StatusRequest(verbose=True), cri.StatusResponse)
        recursive = frozenset(h.name for h in found.runtime_handlers if h.features.recursive_read_only_mounts)
        try:
            runtime_config = await self._call("RuntimeConfig", cri.RuntimeConfigRequest(), cri.RuntimeConfigResponse)
            systemd = runtime_config.HasField("linux") and runtime_config.linux.cgroup_driver == cri.SYSTEMD
        except RuntimeFailure as error:
            if error.code != "UNIMPLEMENTED":  # containerd before 2.0, CRI-O before 1.28
                raise
            systemd = has_systemd_cgroups(found.info.get("config", ""))
        cni, cdi = cni_directories(found.info.get("cniconfig", "")), has_cdi(*await self.version(), found.info.get("config", ""))
        return Features(systemd, found.features.supplemental_groups_policy, recursive, cni, cdi)

    async def cni_network(self) -> str:
        """Return the name of the CNI configuration that it has read, or ""."""
        status = await self._call("Status", cri.StatusRequest(verbose=True), cri.StatusResponse)
        return cni_network(status.info.get("cniconfig", ""))

    async def conditions(self) -> Conditions:
        """Return whether pods can run."""
        answer = await self._call("Status", cri.StatusRequest(), cri.StatusResponse)
        found = {c.type: c for c in answer.status.conditions}
        runtime, network = found.get("RuntimeReady"), found.get("NetworkReady")
        missing = [c for c in found.values() if not c.status]
        return Conditions(bool(runtime and runtime.status), bool(network and network.status), "; ".join(map(_in_kubelets_words, missing)))

    async def run_sandbox(self, spec: SandboxSpec) -> str:
        """Make a sandbox."""
        request = cri.RunPodSandboxRequest(config=self._sandbox_config(spec), runtime_handler=spec.handler)
        self._starting += 1
        run = partial(self._call, "RunPodSandbox", request, cri.RunPodSandboxResponse, timeout=SANDBOX_SECONDS)
        try:
            answer = await run()
        except RuntimeFailure as error:
            if not self._has_lost_shim(error):
                raise
            log.warning("shared shim ended while a sandbox joined it, retrying", error=str(error))
            answer = await run()
        finally:
            self._starting -= 1
        return str(answer.pod_sandbox_id)

    def _has_lost_shim(self, error: RuntimeFailure) -> bool:
        return self._share_shim and shared_shim.has_ended_early(error)

    def _sandbox_config(self, spec: SandboxSpec) -> cri.PodSandboxConfig:
        return sandbox_config(shared_shim.joined(spec) if self._share_shim else spec)

    async def _has_shared_shims(self) -> bool:
        """containerd's configuration decides: pods may be older than this agent's own. It is read once for each start of containerd."""
        started = _identity(self._socket)
        if started is None or started != self._shared_shims[0]:
            found = await self._call("Status", cri.StatusRequest(verbose=True), cri.StatusResponse)
            self._shared_shims = started, SHIM_GROUP in found.info.get("config", "")
        return self._shared_shims[1]

    async def stop_sandbox(self, sandbox: str) -> None:
        """Stop a sandbox."""
        request = cri.StopPodSandboxRequest(pod_sandbox_id=sandbox)
        await self._tear_down(sandbox, "StopPodSandbox", request, cri.StopPodSandboxResponse)

    async def remove_sandbox(self, sandbox: str) -> None:
        """Remove a sandbox. Raises RuntimeFailure, also where containerd has lost sight of a process of it: the next call will do."""
        request = cri.RemovePodSandboxRequest(pod_sandbox_id=sandbox)
        try:
            await self._tear_down(sandbox, "RemovePodSandbox", request, cri.RemovePodSandboxResponse)
        except RuntimeFailure as error:
            if orphaned_sandboxes.LOST_TASK in str(error):
                await self._end_lost_task(sandbox, str(error))
            raise

    async def _tear_down(self, sandbox: str, method: str, request: Message, response: type[Message]) -> None:
        try:
            await self._call(method, request, response, gone=True, timeout=SANDBOX_SECONDS)
        except RuntimeFailure as error:
            if cni_cache.UNREADABLE not in str(error) or not await asyncio.to_thread(cni_cache.remove_damaged, sandbox):
                raise
            log.warning("damaged CNI result removed", sandbox=sandbox)
            await self._call(method, request, response, gone=True, timeout=SANDBOX_SECONDS)

    async def _end_lost_task(self, sandbox: str, message: str) -> None:
        if await self._has_shared_shims():
            await asyncio.to_thread(shared_shim.delete_lost_task, self._socket, message)
        else:
            await asyncio.to_thread(orphaned_sandboxes.kill_shim, self._socket, sandbox)

    async def sandboxes(self, uid: str | None = None) -> Sequence[SandboxState]:
        """Return all sandboxes, or a pod's."""
        request = cri.ListPodSandboxRequest(filter=cri.PodSandboxFilter(label_selector=_of_pod(uid)))
        answer = await self._call("ListPodSandbox", request, cri.ListPodSandboxResponse)
        return [_sandbox(item) for item in answer.items]

    async def reap(self) -> Sequence[str]:
        """End orphaned sandboxes, which containerd does not list any more. Not while one is being created: it is not listed yet."""
        shared = await self._has_shared_shims()
        running = await asyncio.to_thread(shared_shim.sandboxes if shared else orphaned_sandboxes.shims, self._socket)
        known = {sandbox.id for sandbox in await self.sandboxes()}
        found = [] if self._starting else orphaned_sandboxes.lost(running, known, self._suspects)
        self._suspects = set() if self._starting else {shim.id for shim in running} - known
        for shim in found:
            await asyncio.to_thread(orphaned_sandboxes.end, shim)
        await self._remove_orphaned_namespaces()
        return [shim.id for shim in found]

    async def _remove_orphaned_namespaces(self) -> None:
        """Only a containerd that has ended leaves any, so this is done once for each start."""
        started = _identity(self._socket)
        if started == self._swept:
            return
        status = await self._call("Status", cri.StatusRequest(verbose=True), cri.StatusResponse)
        files = await asyncio.to_thread(orphaned_namespaces.mounted, status.info.get("config", ""), self._socket)
        if self._starting:
            return  # that sandbox may have its namespace, and is not listed yet
        if files:
            infos = [await self._sandbox_info(sandbox.id) for sandbox in await self.sandboxes()]
            for file in orphaned_namespaces.unclaimed(files, infos):
                await asyncio.to_thread(orphaned_namespaces.remove, file)
        self._swept = started

    async def sandbox_addresses(self, sandbox: str) -> tuple[str, ...]:
        """Return the sandbox's addresses."""
        request = cri.PodSandboxStatusRequest(pod_sandbox_id=sandbox)
        network = (await self._call("PodSandboxStatus", request, cri.PodSandboxStatusResponse)).status.network
        return tuple(filter(None, (network.ip, *(a.ip for a in network.additional_ips))))

    async def sandbox_image(self, sandbox: str) -> str:
        """Return the image of a sandbox's own process."""
        return sandbox_image(await self._sandbox_info(sandbox))

    async def sandbox_pid(self, sandbox: str) -> int:
        """Return the id of a sandbox's own process."""
        return sandbox_pid(await self._sandbox_info(sandbox))

    async def _sandbox_info(self, sandbox: str) -> str:
        request = cri.PodSandboxStatusRequest(pod_sandbox_id=sandbox, verbose=True)
        return str((await self._call("PodSandboxStatus", request, cri.PodSandboxStatusResponse)).info.get("info", ""))

    async def create_container(self, sandbox: str, spec: ContainerSpec, sandbox_spec: SandboxSpec) -> str:
        """Make a container."""
        request = cri.CreateContainerRequest(
            pod_sandbox_id=sandbox, config=container_config(spec), sandbox_config=self._sandbox_config(sandbox_spec)
        )
        return str((await self._call("CreateContainer", request, cri.CreateContainerResponse)).container_id)

    async def start_container(self, container: str) -> None:
        """Start a container. One that lost its shared shim before it ran is removed, or it would count as a run that has failed."""
        request = cri.StartContainerRequest(container_id=container)
        try:
            await self._call("StartContainer", request, cri.StartContainerResponse)
        except RuntimeFailure as error:
            if self._has_lost_shim(error):
                await self.remove_container(container)
            raise

    async def stop_container(self, container: str, grace: float) -> None:
        """Stop a container."""
        request = cri.StopContainerRequest(container_id=container, timeout=math.ceil(grace))
        await self._call("StopContainer", request, cri.StopContainerResponse, gone=True, timeout=grace + CALL_SECONDS)

    async def update_container(self, container: str, resources: Resources) -> None:
        """Change the limits of a container that runs."""
        request = cri.UpdateContainerResourcesRequest(container_id=container, linux=container_resources(resources))
        await self._call("UpdateContainerResources", request, cri.UpdateContainerResourcesResponse)

    async def usage(self) -> Sequence[ContainerUsage]:
        """Return what containers use."""
        answer = await self._call("ListContainerStats", cri.ListContainerStatsRequest(), cri.ListContainerStatsResponse)
        return [_usage(item) for item in answer.stats]

    async def remove_container(self, container: str) -> None:
        """Remove a container."""
        request = cri.RemoveContainerRequest(container_id=container)
        await self._call("RemoveContainer", request, cri.RemoveContainerResponse, gone=True)

    async def reopen_log(self, container: str) -> None:
        """Write a new log file."""
        await self._call("ReopenContainerLog", cri.ReopenContainerLogRequest(container_id=container), cri.ReopenContainerLogResponse)

    async def containers(self, uid: str | None = None) -> Sequence[ContainerState]:
        """Return all containers, or a pod's."""
        request = cri.ListContainersRequest(filter=cri.ContainerFilter(label_selector=_of_pod(uid)))
        answer = await self._call("ListContainers", request, cri.ListContainersResponse)
        return [_container(item) for item in answer.containers]

    async def inspect(self, container: str) -> ContainerDetail:
        """Return the details of a container (ContainerStatus)."""
        request = cri.ContainerStatusRequest(container_id=container)
        found = (await self._call("ContainerStatus", request, cri.ContainerStatusResponse)).status
        return ContainerDetail(
            STATES[found.state],
            found.started_at / NANOSECONDS,
            found.finished_at / NANOSECONDS,
            found.exit_code,
            found.reason,
            found.message,
            found.image.image,
            found.image_ref,
            found.log_path,
            dict(found.annotations),
        )

    async def exec(self, container: str, command: Sequence[str], timeout: float) -> ExecResult:
        """Run a command. Raises TimeoutError where the command took too long, and not the runtime."""
        request = cri.ExecSyncRequest(container_id=container, cmd=list(command), timeout=max(int(timeout), 1))
        try:
            answer = await self._call("ExecSync", request, cri.ExecSyncResponse, timeout=timeout + CALL_SECONDS)
        except RuntimeFailure as error:
            if error.code != "DEADLINE_EXCEEDED":
                raise
            await self.version()
            raise TimeoutError(f"command timed out after {timeout:g}s") from error
        return ExecResult(answer.stdout, answer.stderr, answer.exit_code)

    async def exec_url(self, container: str, command: Sequence[str], *, stdin: bool, stdout: bool, stderr: bool, tty: bool) -> str:
        """Return where to stream a command."""
        if stdin and not tty:
            command = await self._reading(container, command)
        request = cri.ExecRequest(container_id=container, cmd=list(command), tty=tty, stdin=stdin, stdout=stdout, stderr=stderr and not tty)
        return str((await self._call("Exec", request, cri.ExecResponse)).url)

    async def _reading(self, container: str, command: Sequence[str]) -> Sequence[str]:
        """Return a command in the form in which it gets all of its input."""
        if not self._name:
            self._name = (await self.version())[0]
        if self._name not in exec_stdin.RUNTIMES:
            return command
        if not exec_stdin.is_shell(command):
            try:
                if (await self.exec(container, exec_stdin.looked_for(command), CALL_SECONDS)).code:
                    return command  # the runtime says best that there is no such program
            except (RuntimeFailure, TimeoutError):
                return command
        return exec_stdin.holding_output(command)

    async def attach_url(self, container: str, *, stdin: bool, stdout: bool, stderr: bool, tty: bool) -> str:
        """Return where to stream the main process."""
        request = cri.AttachRequest(container_id=container, stdin=stdin, tty=tty, stdout=stdout, stderr=stderr and not tty)
        return str((await self._call("Attach", request, cri.AttachResponse)).url)

    async def port_forward_url(self, sandbox: str, ports: Sequence[int]) -> str:
        """Return where to stream a port."""
        request = cri.PortForwardRequest(pod_sandbox_id=sandbox, port=list(ports))
        return str((await self._call("PortForward", request, cri.PortForwardResponse)).url)

    async def image(self, name: str) -> ImageInfo | None:
        """Return a local image, or None."""
        request = cri.ImageStatusRequest(image=cri.ImageSpec(image=name))
        found = (await self._call("ImageStatus", request, cri.ImageStatusResponse, service=IMAGES)).image
        if not found.id:
            return None
        user = found.uid.value if found.HasField("uid") else (None if found.username else 0)
        return ImageInfo(found.id, tuple(found.repo_digests), user, found.username)

    async def pull(self, name: str, credentials: Credentials | None = None) -> str:
        """Fetch an image."""
        shown = cri.AuthConfig(username=credentials.username, password=credentials.password) if credentials else None
        request = cri.PullImageRequest(image=cri.ImageSpec(image=name), auth=shown)
        try:
            return str((await self._call("PullImage", request, cri.PullImageResponse, service=IMAGES, timeout=None)).image_ref)
        except RuntimeFailure as error:
            if not self._mirrors_problem:
                raise
            raise type(error)(error.code, f"{error} (kubelet.registryMirrors: {self._mirrors_problem})") from error

    async def use_mirrors(self, mirrors: Mapping[str, Sequence[str]]) -> None:
        """Configure mirrors in the directory that containerd reads them from."""
        directory = (await self._settings()).registry_directory
        self._mirrors_problem = await asyncio.to_thread(registry_mirrors.configure, directory, mirrors)
        problems.report("registry mirrors", self._mirrors_problem)
        if self._mirrors_problem:
            log.warning("registry mirrors are not in use", problem=self._mirrors_problem)

    async def _settings(self) -> containerd_settings.Settings:
        status = await self._call("Status", cri.StatusRequest(verbose=True), cri.StatusResponse)
        return await asyncio.to_thread(containerd_settings.read, status.info.get("config", ""), self._socket)

    async def downloads(self) -> Mapping[str, Download] | None:
        """Return what containerd's content store is receiving; None for other runtimes."""
        try:
            answer = await self._call("ListStatuses", cri.ListStatusesRequest(), cri.ListStatusesResponse, service=CONTENT)
        except RuntimeFailure as error:
            if error.code != "UNIMPLEMENTED":
                raise
            return None
        return {status.ref: Download(status.offset, status.total) for status in answer.statuses}

    async def images(self) -> Sequence[StoredImage]:
        """Return all local images. containerd pins that of sandboxes only from 1.7 on, and only if it has pulled it."""
        name = (await self._settings()).sandbox_image
        pause = await self.image(name) if name else None
        found = (await self._call("ListImages", cri.ListImagesRequest(), cri.ListImagesResponse, service=IMAGES)).images
        return [StoredImage(i.id, (*i.repo_tags, *i.repo_digests), i.size, i.pinned or bool(pause and pause.id == i.id)) for i in found]

    async def remove_image(self, image: str) -> None:
        """Delete an image."""
        request = cri.RemoveImageRequest(image=cri.ImageSpec(image=image))
        await self._call("RemoveImage", request, cri.RemoveImageResponse, service=IMAGES, gone=True, timeout=SANDBOX_SECONDS)

    async def image_filesystem(self) -> Path:
        """Return a directory on the file system of the images."""
        found = (await self._call("ImageFsInfo", cri.ImageFsInfoRequest(), cri.ImageFsInfoResponse, service=IMAGES)).image_filesystems
        if not found or not found[0].fs_id.mountpoint:
            raise RuntimeFailure("UNIMPLEMENTED", "the runtime does not report where it stores images")
        return Path(found[0].fs_id.mountpoint)

    async def mount_image(self, image: str, target: Path) -> None:
        """Mount an image, by its id, as a directory to read."""
        await asyncio.to_thread(image_mounts.mount, self._socket, image, target)

    async def unmount_image(self, target: Path) -> None:
        """Unmount an image."""
        await asyncio.to_thread(image_mounts.unmount, self._socket, target)

    async def _call(
        self,
        method: str,
        request: Message,
        response: type[Message],
        *,
        service: str = RUNTIME,
        timeout: float | None = CALL_SECONDS,
        gone: bool = False,
    ) -> Any:
        """Call a method; with gone, NOT_FOUND is success."""
        stub = self._channel.unary_unary(f"/{service}/{method}", lambda message: message.SerializeToString(), response.FromString)
        try:
            async with self._turns.get(method) or nullcontext():
                return await stub(request, timeout=timeout, metadata=CONTAINERD_NAMESPACE if service == CONTENT else None)
        except grpc.aio.AioRpcError as error:
            if gone and error.code() == grpc.StatusCode.NOT_FOUND:
                return response()
            raise _failure(error) from error


def _identity(socket: Path) -> tuple[int, int] | None:
    """Return what changes when a server binds the socket again, which takes a new file. Source: unix(7), EADDRINUSE."""
    try:
        found = socket.stat()
    except OSError:
        return None
    return found.st_ino, found.st_ctime_ns


def _failure(error: grpc.aio.AioRpcError) -> RuntimeFailure:
    text = error.details() or ""
    away = error.code() == grpc.StatusCode.UNAVAILABLE or text.endswith(STARTING)
    return (RuntimeUnreachable if away else RuntimeFailure)(error.code().name, text)


def _in_kubelets_words(missing: cri.RuntimeCondition) -> str:
    part = "container runtime network" if missing.type == "NetworkReady" else "container runtime"
    return f"{part} not ready: {missing.type}=false reason:{missing.reason} message:{missing.message}"


def _of_pod(uid: str | None) -> dict[str, str]:
    return {} if uid is None else {POD_UID: uid}


def _sandbox(item: cri.PodSandbox) -> SandboxState:
    about = item.metadata
    ready = item.state == cri.SANDBOX_READY
    created = item.created_at / NANOSECONDS
    return SandboxState(item.id, about.name, about.namespace, about.uid, about.attempt, ready, created, dict(item.labels))


def _container(item: cri.Container) -> ContainerState:
    about, created, image = item.metadata, item.created_at / NANOSECONDS, item.image_id or item.image_ref
    return ContainerState(item.id, item.pod_sandbox_id, about.name, about.attempt, STATES[item.state], created, dict(item.labels), image)


def _usage(item: cri.ContainerStats) -> ContainerUsage:
    about, cpu, memory = item.attributes, item.cpu, item.memory
    stats = {name: getattr(memory, field).value for name, field in MEMORY_STATS.items() if memory.HasField(field)}
    if stats.get("availableBytes") == 0:  # containerd's word for a container without a limit
        del stats["availableBytes"]
    return ContainerUsage(
        container=about.id,
        name=about.metadata.name,
        labels=dict(about.labels),
        at=max(cpu.timestamp, memory.timestamp) / NANOSECONDS,
        cpu=cpu.usage_core_nano_seconds.value / NANOSECONDS,
        memory=memory.working_set_bytes.value,
        disk=item.writable_layer.used_bytes.value,
        memory_stats=stats,
        inodes=item.writable_layer.inodes_used.value,
        disk_at=item.writable_layer.timestamp / NANOSECONDS,
    )
