"""/metrics/cadvisor: what the node, its pods and their containers use, as dashboards and recording rules read it from a kubelet.

Data: which containers there are from the list of the runtime that the agent makes once a second anyhow; what they use from the kernel, read
in a thread when a client asks. Source: upstream's pkg/kubelet/server/server.go (containerPrometheusLabelsFunc).
"""

import asyncio
import re
import time
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from typing import NamedTuple

from moorings_core.ports.objects import Object, status_of, uid_of
from moorings_core.ports.runtime import POD_UID, ContainerState, Runtime, RuntimeFailure, SandboxState

from . import cgroup_reader
from .cadvisor_exposition import Exposition
from .cgroup_drivers import CgroupDriver
from .cgroup_stats import Value
from .cgroups import PLACES
from .node_status import NodeFacts, machine
from .pod_workers import PodWorkers
from .runtime_pod_status import CONTAINER, NAME, NAMESPACE

SHARED_SECONDS = 1.0
"""For how long all who ask get the same reading: several scrapers cost no more than one."""
ID = re.compile(r"(?:cri-containerd-|crio-)?([0-9a-f]{64})(?:\.scope)?")
"""The cgroup of a sandbox or container. Source: containerd's and CRI-O's getCgroupsPath"""
LIMIT = "container_spec_memory_limit_bytes"


class Owner(NamedTuple):
    """Whose a cgroup is: a sandbox has no container, a pod as a whole no id either. started: 0 where only the kernel knows."""

    namespace: str = ""
    pod: str = ""
    container: str = ""
    id: str = ""
    image: str = ""
    started: float = 0


NODE = Owner()


class CadvisorMetrics:
    """Measures one node. base: the node's own cgroup, "" is the root."""

    def __init__(self, runtime: Runtime, pods: PodWorkers, driver: CgroupDriver, base: str, facts: NodeFacts) -> None:
        self._runtime, self._pods, self._driver = runtime, pods, driver
        self._base, self._facts = base.rstrip("/"), facts
        self._sandbox_image = ""
        self._reading: asyncio.Task[bytes] | None = None

    async def text(self) -> bytes:
        """Return the metrics in Prometheus' text format."""
        if self._reading is None:
            self._reading = asyncio.create_task(self._read())
            self._reading.add_done_callback(lambda _: asyncio.get_running_loop().call_later(SHARED_SECONDS, self._forget))
        return await asyncio.shield(self._reading)

    def _forget(self) -> None:
        self._reading = None

    async def _read(self) -> bytes:
        sandboxes, containers = self._pods.runtime_contents
        if not self._sandbox_image and (living := next((s for s in sandboxes if s.ready), None)):
            try:
                self._sandbox_image = await self._runtime.sandbox_image(living.id)
            except RuntimeFailure:
                pass  # the pod may have ended, or the runtime is away: the next reading asks again
        parts: list[bytes] = []
        steps = self._measure(owners(sandboxes, containers, self._pods.pods.items.values(), self._sandbox_image))
        while (part := await asyncio.to_thread(next, steps, None)) is not None:
            parts.append(part)  # a thread that did all steps at once would keep the event loop waiting for Python's lock
        return b"".join(parts)

    def _measure(self, known: Mapping[str, Owner]) -> Iterator[bytes]:
        """Read one cgroup after the other, then yield the text metric by metric; nothing comes of a step that only reads. Blocking."""
        exposition, device, links = Exposition(), cache(cgroup_reader.device_path), cgroup_reader.pod_links()
        _add_machine(exposition, self._facts)
        for path, owner in self._groups(known):
            if not (created := cgroup_reader.created(path)):
                continue
            values, now = list(cgroup_reader.cgroup_values(path, device)), time.time()
            if path == self._base:
                values = [value for value in values if value.metric != LIMIT]
                values += [Value(LIMIT, self._facts.size()[1]), *cgroup_reader.node_network_values(links), *cgroup_reader.file_systems()]
            elif owner.id and not owner.container:
                values += cgroup_reader.network_values(path, links)
            started = Value("container_start_time_seconds", int(owner.started or created))
            exposition.add(
                _labels(path.removeprefix(self._base) or "/", owner), [*values, started, Value("container_last_seen", int(now))], now
            )
            yield b""
        yield from exposition.families()

    def _groups(self, known: Mapping[str, Owner]) -> Iterator[tuple[str, Owner]]:
        """Yield the node's cgroups, from above, and whose they are."""
        yield self._base, NODE
        for place in PLACES:
            parent = self._driver.path(*place)
            yield parent, NODE
            for directory in cgroup_reader.subgroups(parent):
                kind, _, uid = self._driver.name(directory).partition("pod")
                if kind or uid not in known:
                    continue
                pod = f"{parent}/{directory}"
                yield pod, known[uid]
                found = [(inner, match[1]) for inner in cgroup_reader.subgroups(pod) if (match := ID.fullmatch(inner))]
                yield from ((f"{pod}/{inner}", known[id_]) for inner, id_ in found if id_ in known)


def owners(
    sandboxes: Iterable[SandboxState], containers: Iterable[ContainerState], pods: Iterable[Object], sandbox_image: str
) -> Mapping[str, Owner]:
    """Return pods by their uid, and sandboxes and containers by their id. Pure."""
    found: dict[str, Owner] = {}
    for sandbox in sandboxes:
        found[sandbox.uid] = Owner(sandbox.namespace, sandbox.name)
        found[sandbox.id] = Owner(sandbox.namespace, sandbox.name, "", sandbox.id, sandbox_image, sandbox.created)
    images = _images(pods)
    for container in containers:
        labels = container.labels
        image = images.get((labels[POD_UID], labels[CONTAINER]), "")
        found[container.id] = Owner(labels[NAMESPACE], labels[NAME], labels[CONTAINER], container.id, image, container.created)
    return found


def _images(pods: Iterable[Object]) -> dict[tuple[str, str], str]:
    """Return the images of containers by their pod's uid and their name: as the runtime calls them, until it does as the pod does."""
    found: dict[tuple[str, str], str] = {}
    for pod in pods:
        uid, spec, status = uid_of(pod), pod["spec"], status_of(pod)
        given = [c for kind in ("containers", "initContainers", "ephemeralContainers") for c in spec.get(kind) or ()]
        exposition = [c for kind in ("container", "initContainer", "ephemeralContainer") for c in status.get(f"{kind}Statuses") or ()]
        found |= {(uid, c["name"]): c["image"] for c in (*given, *exposition) if c.get("image")}
    return found


def _labels(id_: str, owner: Owner) -> Mapping[str, str]:
    return {
        "container": owner.container,
        "id": id_,
        "image": owner.image,
        "name": owner.id,
        "namespace": owner.namespace,
        "pod": owner.pod,
    }


def _add_machine(exposition: Exposition, facts: NodeFacts) -> None:
    about, now, (cores, memory) = machine(), time.time(), facts.size()
    labels = {"boot_id": about["bootID"], "machine_id": about["machineID"], "system_uuid": about["systemUUID"]}
    exposition.add(labels, (Value("machine_cpu_cores", cores), Value("machine_memory_bytes", memory)), now)
    versions = {"cadvisorRevision": "", "cadvisorVersion": "", "dockerVersion": ""}  # upstream's kubelet has none either
    versions |= {"kernelVersion": about["kernelVersion"], "osVersion": about["osImage"]}
    exposition.add(versions, (Value("cadvisor_version_info", 1),), now)
