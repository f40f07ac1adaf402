"""Node registration, node status and node lease.

The node is Ready when its runtime and its pod network are. Source: upstream's node status and KEP-589 (node leases).
"""

from __future__ import annotations

import asyncio
import math
import os
import platform
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from moorings_core.base import problems, release
from moorings_core.base.component_helpers.node_features import RESIZE_INITIAL, RESIZE_POD, RESTART_ALL
from moorings_core.base.log import get_logger
from moorings_core.base.values.names import is_native
from moorings_core.base.values.quantity import to_int
from moorings_core.client.events import EventRecorder, EventType
from moorings_core.client.resources import LEASES, NODES
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.cloud import PROVIDED_IP, UNINITIALIZED
from moorings_core.ports.cluster import KubeletConfig, Timing
from moorings_core.ports.conditions import dated, is_ready
from moorings_core.ports.errors import AlreadyExists, ApiError, Forbidden, NotFound
from moorings_core.ports.node import FOLLOWS_RANGES, FOLLOWS_SWAPS, MEASURES_VOLUMES, READS_PASSWORDS, RECLAIMED
from moorings_core.ports.objects import Object, spec_of, status_of, uid_of
from moorings_core.ports.runtime import Runtime, RuntimeFailure

from . import node_events, node_labels
from .eviction.thresholds import reserved

log = get_logger(__name__)
LEASE_NAMESPACE = "kube-node-lease"
MAX_PODS = 110
PRESSURES = {
    "MemoryPressure": (
        ("KubeletHasSufficientMemory", "the node has sufficient memory available"),
        ("KubeletHasInsufficientMemory", "the node has insufficient memory available"),
    ),
    "DiskPressure": (
        ("KubeletHasNoDiskPressure", "the node has no disk pressure"),
        ("KubeletHasDiskPressure", "the node has disk pressure"),
    ),
    "PIDPressure": (
        ("KubeletHasSufficientPID", "the node has sufficient PID available"),
        ("KubeletHasInsufficientPID", "the node has insufficient PID available"),
    ),
}
"""(reason, message) of each condition when it is false, and when it is true"""
# How often the node's conditions are looked at: often until it is Ready.
CHECK_SECONDS = 0.25
CALM_SECONDS = 2.0

REPORT_SECONDS = 300.0
"""How often a status is written that stays as it is: each write wakes all who follow nodes. Source: nodeStatusReportFrequency."""
SILENCE_SECONDS = 30.0
"""How long a runtime may be away, as for a restart, before its node is not ready. Source: the kubelet's maxWaitForContainerRuntime."""
FEATURES = (RESIZE_POD, RESIZE_INITIAL, RESTART_ALL)
"""What this agent can do for pods that not every node can."""
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


@dataclass(frozen=True, slots=True)
class NodeFacts:
    """What a node is; cpu in cores and memory in bytes are its own limits, 0: the machine's.

    awaits_cloud: the cloud's controller has to initialize the node before pods may come.
    """

    name: str
    addresses: tuple[str, ...]
    labels: Mapping[str, str]
    root: Path
    cpu: float = 0
    memory: int = 0
    port: int = 10250
    awaits_cloud: bool = False
    kubelet: KubeletConfig = field(default_factory=KubeletConfig)
    taints: Sequence[Mapping[str, str]] = ()
    """Only a new Node gets them: a node may not change its taints"""
    provider_id: str = ""

    def size(self) -> tuple[float, int]:
        """Return its cores and bytes of memory."""
        cpus, memory = _size()
        return self.cpu or cpus, self.memory or memory

    def capacity(self) -> dict[str, str]:
        """Return what the node has."""
        disk = os.statvfs(self.root)
        cpus, memory = self.size()
        milli = int(cpus * 1000)
        return {
            "cpu": str(milli // 1000) if milli % 1000 == 0 else f"{milli}m",
            "memory": f"{memory // 1024}Ki",
            "ephemeral-storage": f"{disk.f_blocks * disk.f_frsize // 1024}Ki",
            "pods": str(MAX_PODS),
        }

    def allocatable(self) -> dict[str, str]:
        """Return what pods can have in all: the capacity without the hard eviction thresholds."""
        found = self.capacity()
        for resource, signal in (("memory", "memory.available"), ("ephemeral-storage", "nodefs.available")):
            whole = to_int(found[resource])
            found[resource] = f"{(whole - reserved(self.kubelet, signal, whole)) // 1024}Ki"
        return found


class NodeStatus:
    """Registers the node and keeps status and lease fresh."""

    def __init__(
        self, client: Client, facts: NodeFacts, runtime: Runtime, timing: Timing, agent_problem: Callable[[], str], events: EventRecorder
    ) -> None:
        self._client, self._facts, self._runtime, self._timing, self._events = client, facts, runtime, timing, events
        self._node: Object = {}
        self._is_deleted = False
        self._agent_problem = agent_problem
        self._version = ("", "")
        self._written: Object = {}
        self._reported = self._answered = -math.inf
        self._runtime_said = ""
        self.pressure: Callable[[], Sequence[str]] = tuple
        """Returns the pressure conditions that are true"""
        self.reclaimed: Callable[[], Mapping[str, str] | None] = dict
        """Returns the resources of over-commit; None leaves them as they are"""

    async def run(self) -> None:
        """Keep the node's status and lease until cancelled."""
        self._record("Normal", "Starting", "The node agent starts")
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._renew())
            tasks.create_task(self._report())

    async def register(self) -> Object:
        """Make the Node object, or take over the one that is there; return it."""
        self._node = await self._registered()
        return self._node

    async def _registered(self) -> Object:
        self._version = await self._runtime.version()
        own = {
            "kubernetes.io/hostname": self._facts.name,
            "kubernetes.io/os": "linux",
            "kubernetes.io/arch": ARCHITECTURES.get(platform.machine(), platform.machine()),
        }
        given = self._facts.labels
        status = await self._status({})
        provided = {PROVIDED_IP: ",".join(self._facts.addresses)} if self._facts.awaits_cloud else {}
        # Servers of 0.5.0 wait for READS_PASSWORDS, and for moorings' own declared features.
        known: Object = {"labels": {**own, **given}, "annotations": {READS_PASSWORDS: "true", **provided, **node_labels.annotation(given)}}
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": self._facts.name, **known}, "spec": {}, "status": status}
        taints = [{"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}]
        taints += [{"key": UNINITIALIZED, "value": "true", "effect": "NoSchedule"}] if self._facts.awaits_cloud else []
        reserved_keys = {taint["key"] for taint in taints}
        taints += [dict(taint) for taint in self._facts.taints if taint["key"] not in reserved_keys]
        machine_id = {"providerID": self._facts.provider_id} if self._facts.provider_id else {}
        node["spec"] = {"taints": taints, **machine_id}
        try:
            return await self._client.create(NODES, node)
        except AlreadyExists:
            there = await self._client.get(NODES, self._facts.name)
            patch: Object = {"metadata": known | {"labels": {**own, **node_labels.changed(given, there)}}}
            if machine_id and not spec_of(there).get("providerID"):  # the API lets it be set once
                patch["spec"] = machine_id
        try:
            return await self._client.patch(NODES, self._facts.name, "", patch)
        except Forbidden as error:  # the node's pods still need their agent
            annotations = {name: value for name, value in known["annotations"].items() if name != node_labels.GIVEN}
            node = await self._client.patch(NODES, self._facts.name, "", {"metadata": {"annotations": annotations}})
            log.error("the node's labels were refused", error=str(error))
            problems.report("labels", f"--label is not applied: {error}; then restart the agent")
            return node

    async def _renew(self) -> None:
        """Give up on a renewal after the Lease's duration. TCP doubles the pause between retransmissions (RFC 6298, 5.5), so one that
        was sent into a partition could keep the node silent afterwards for longer than its grace period.
        """
        while True:
            try:
                async with asyncio.timeout(self._timing.lease_duration):
                    await self._renew_once()
            except (ApiError, OSError, TimeoutError) as error:
                log.warning("lease renewal failed", error=str(error) or "no response")
            await asyncio.sleep(self._timing.lease_renew)

    async def _renew_once(self) -> None:
        if self._is_deleted:
            return
        name = self._facts.name
        owner = {"apiVersion": "v1", "kind": "Node", "name": name, "uid": uid_of(self._node)}
        now = timestamps.micro_stamp(time.time())
        spec = {"holderIdentity": name, "leaseDurationSeconds": int(self._timing.lease_duration), "renewTime": now}
        try:
            await self._client.patch(LEASES, name, LEASE_NAMESPACE, {"metadata": {"ownerReferences": [owner]}, "spec": spec})
        except NotFound:
            metadata = {"name": name, "namespace": LEASE_NAMESPACE, "ownerReferences": [owner]}
            lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": spec}
            await self._client.create(LEASES, lease)

    async def _report(self) -> None:
        """Write the status when it changes, looking often; and when the API has another one, looking every node_status seconds."""
        asked = time.monotonic()
        while True:
            try:
                ask = time.monotonic() - asked > self._timing.node_status
                asked = time.monotonic() if ask else asked
                await self.report(ask=ask)
            except (ApiError, OSError, TimeoutError, RuntimeFailure) as error:
                log.warning("node status update failed", error=str(error))
            await asyncio.sleep((CALM_SECONDS if is_ready({"status": self._written}) else CHECK_SECONDS) * self._timing.polling)

    async def _known(self) -> Object:
        """Return the status that the API has of this node. Raises NotFound."""
        name = self._facts.name
        before, self._node = self._node, await self._client.get(NODES, name)
        self._is_deleted = False
        for event in node_events.cordoned(name, before, self._node):
            self._record(*event)
        return status_of(self._node)

    def _record(self, type: EventType, reason: str, message: str) -> None:
        self._events.event({"apiVersion": "v1", "kind": "Node", "metadata": self._node["metadata"]}, type, reason, message)

    async def report(self, *, ask: bool = False) -> None:
        """Write the status if it is not as it was written last; ask: if it is not as the API has it. Raises ApiError, RuntimeFailure."""
        if self._is_deleted and not ask:
            return
        try:
            await self._write_status(ask=ask)
        except NotFound:  # as the kubelet, an agent registers once: a new Node would lack the cordon and the taints of the deleted one
            if not self._is_deleted:
                log.error("the Node was deleted; restart the agent to register it again", node=self._facts.name)
            self._is_deleted = True

    async def _write_status(self, *, ask: bool) -> None:
        if ask:
            self._written = await self._known()
        status = await self._status(self._written)
        if _says(self._written, status) and not _extended(self._written) and time.monotonic() - self._reported < REPORT_SECONDS:
            return
        known = await self._known()
        addresses = _addresses(status["addresses"], known.get("addresses") or ())
        gone = dict.fromkeys(_reclaimed(known))
        allocatable = {"capacity": gone | status["capacity"], "allocatable": _extended(known) | gone | status["allocatable"]}
        patch = {"status": {k: v for k, v in status.items() if k != "addresses"} | addresses | allocatable}
        await self._client.patch(NODES, self._facts.name, "", patch, type="strategic", subresource="status")
        self._written, self._reported = status, time.monotonic()
        for event in node_events.changes(self._facts.name, known, status):
            self._record(*event)

    async def _status(self, before: Object) -> Object:
        facts, capacity = self._facts, self._facts.capacity()
        reclaimed = _reclaimed(status_of(self._node)) if (measured := self.reclaimed()) is None else dict(measured)
        addresses = [{"type": "InternalIP", "address": a} for a in facts.addresses]
        return {
            "addresses": [*addresses, {"type": "Hostname", "address": facts.name}],
            "capacity": capacity | reclaimed,
            "allocatable": facts.allocatable() | reclaimed,
            "conditions": await self._conditions(before),
            "declaredFeatures": sorted((*FEATURES, FOLLOWS_RANGES, FOLLOWS_SWAPS, MEASURES_VOLUMES)),
            "daemonEndpoints": {"kubeletEndpoint": {"Port": facts.port}},
            "nodeInfo": {
                **machine(),
                "containerRuntimeVersion": f"{self._version[0]}://{self._version[1]}",
                "kubeletVersion": f"v1.37.2+moorings.{release.VERSION}",
                "kubeProxyVersion": "",
                "operatingSystem": "linux",
                "architecture": ARCHITECTURES.get(platform.machine(), platform.machine()),
            },
        }

    async def _conditions(self, before: Object) -> list[Object]:
        problem = "; ".join(filter(None, (await self._runtime_problem(), self._agent_problem())))
        reason, text = ("KubeletNotReady", problem) if problem else ("KubeletReady", "the node agent is posting ready status")
        pressure = self.pressure()
        wanted = [(kind, kind in pressure, *texts[kind in pressure]) for kind, texts in PRESSURES.items()]
        wanted.append(("Ready", not problem, reason, text))
        known = {c["type"]: c for c in before.get("conditions", ())}
        return [_condition(*one, known.get(one[0])) for one in wanted]

    async def _runtime_problem(self) -> str:
        """Return why the runtime can't run pods, "" where it can; one that has just gone away is taken for what it was."""
        try:
            runtime = await self._runtime.conditions()
        except RuntimeFailure as error:
            silent = time.monotonic() - self._answered >= SILENCE_SECONDS
            return f"the container runtime does not answer: {error}" if silent else self._runtime_said
        self._answered = time.monotonic()
        works = runtime.ready and runtime.network_ready
        self._runtime_said = "" if works else runtime.message or "the container runtime is not ready"
        return self._runtime_said


def _condition(kind: str, value: bool, reason: str, text: str, known: Object | None) -> Object:
    now = timestamps.now()
    status = "True" if value else "False"
    return dated({"type": kind, "status": status, "reason": reason, "message": text, "lastHeartbeatTime": now}, known, now)


def _says(known: Object, wanted: Object) -> bool:
    """Whether a status has the wanted addresses, and holds all of the wanted conditions and features; others may have added theirs."""

    def conditions_of(status: Object) -> list[Object]:
        conditions = [{k: v for k, v in c.items() if k != "lastHeartbeatTime"} for c in status.get("conditions") or ()]
        return [*conditions, *({"feature": f} for f in status.get("declaredFeatures") or ())]

    if _reclaimed(known) != _reclaimed(wanted):
        return False
    have = conditions_of(known)
    return not _addresses(wanted["addresses"], known.get("addresses") or ()) and all(each in have for each in conditions_of(wanted))


def _reclaimed(status: Object) -> dict[str, str]:
    return {name: amount for name, amount in (status.get("capacity") or {}).items() if name.startswith(RECLAIMED)}


def _extended(known: Object) -> Object:
    """Return what a patch of `allocatable` says of extended resources: all that others have written into `capacity` can be had.

    Source: upstream's pkg/kubelet/nodestatus/setters.go, MachineInfo, and "Advertise Extended Resources for a Node" in its documentation.
    """
    capacity, allocatable = ({n: a for n, a in (known.get(f) or {}).items() if not is_native(n)} for f in ("capacity", "allocatable"))
    return {n: a for n, a in capacity.items() if allocatable.get(n) != a} | {n: None for n in allocatable if n not in capacity}


def _addresses(own: Sequence[Object], known: Sequence[Object]) -> Object:
    """Return what a strategic patch of the status says of the addresses: nothing where the node's own are known in their order.

    The list is replaced as a whole, with the addresses of other types that a cloud controller has added: its merge key, the type, is not
    unique, so two InternalIPs would merge into one. Source: k8s.io/api core/v1, NodeStatus.addresses.
    """
    types = {address["type"] for address in own}
    if [a for a in known if a["type"] in types] == list(own):
        return {}
    return {"addresses": [*own, *(a for a in known if a["type"] not in types), {"$patch": "replace"}]}


@cache
def _size() -> tuple[int, int]:
    """Return the machine's cores and bytes of memory."""
    return os.cpu_count() or 1, os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")


@cache
def machine() -> Mapping[str, str]:
    """Return what stays as it is while an agent runs."""
    return {
        "machineID": _read("/etc/machine-id"),
        "systemUUID": _read("/etc/machine-id"),
        "bootID": _read("/proc/sys/kernel/random/boot_id"),
        "kernelVersion": platform.uname().release,
        "osImage": _os_name(),
    }


def _read(path: str) -> str:
    file = Path(path)
    return file.read_text().strip() if file.exists() else ""


def _os_name() -> str:
    for line in _read("/etc/os-release").splitlines():
        if line.startswith("PRETTY_NAME="):
            return line.partition("=")[2].strip('"')
    return platform.system()
