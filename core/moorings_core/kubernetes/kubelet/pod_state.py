"""Node-wide settings for pods, and the state that the agent keeps of one pod between syncs."""

import asyncio
import glob
from collections.abc import Callable, Coroutine, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar

from moorings_core.base.supervise import until
from moorings_core.config.resolv_conf import Dns
from moorings_core.ports.cluster import KubeletConfig, Timing
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import Features

from .dns_config import ClusterDns
from .pod_actions import ProbeView, RestartHistory
from .pod_logs import log_paths
from .probes import ContainerProbes
from .resize_plan import ResizeState
from .runtime_pod_status import RuntimePodStatus

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class PodSettings:
    """What is the same for all pods of a node."""

    node: str
    addresses: tuple[str, ...]
    root: Path
    dns: ClusterDns
    node_dns: Callable[[], Dns]
    """What the node's own resolv.conf says now: it changes with the node's uplinks"""
    timing: Timing
    allocatable: Mapping[str, str]
    cgroup: str = ""
    features: Features = field(default_factory=Features)
    """What the node's container runtime can do"""
    apparmor: bool = False
    """Whether the node's kernel confines processes by AppArmor"""
    unsafe_sysctls: tuple[str, ...] = ()
    """The unsafe sysctls that pods may set"""
    kubelet: KubeletConfig = field(default_factory=KubeletConfig)
    capacity: Mapping[str, str] = field(default_factory=dict)

    def log_directory(self, pod: Object) -> Path:
        """Return where a pod's logs are."""
        metadata = pod["metadata"]
        return self.root / log_paths.LOGS / log_paths.pod_directory(metadata["namespace"], metadata["name"], metadata["uid"])

    def log_directories(self, uid: str) -> list[Path]:
        """Return where logs of a pod are of which only the uid is known."""
        return list((self.root / log_paths.LOGS).glob(f"*_{glob.escape(uid)}"))


@dataclass(slots=True)
class PodState:
    """The state of a pod between syncs; after a restart it is rebuilt, except for back-off delays."""

    admitted: bool = False
    """Whether the node has taken it"""
    unwanted: asyncio.Event = field(default_factory=asyncio.Event)
    """Set when it was deleted or is to be evicted"""
    removed: asyncio.Event = field(default_factory=asyncio.Event)
    """Set when nothing of it is left on the node"""
    memory: RestartHistory = field(default_factory=RestartHistory)
    waiting: dict[str, tuple[str, str]] = field(default_factory=dict)
    """container -> (reason, message) of why it does not run"""
    probes: dict[str, ContainerProbes] = field(default_factory=dict)
    """by container id"""
    messages: dict[str, str] = field(default_factory=dict)
    """last words by container id"""
    verdict: tuple[str, str] | None = None
    """(reason, message) of why the agent fails the whole pod"""
    is_disrupted: bool = False
    """Whether the verdict is no fault of the pod's: it gets the condition DisruptionTarget"""
    grace: float | None = None
    """Seconds that its end may take where that is not for the pod to say"""
    ending: RuntimePodStatus | None = None
    """What the runtime had of the pod when its containers began to stop, until they have"""
    is_held: bool = False
    """Whether it is not ready from before its containers' stop signal: for a VolumeMove, or to drain a pod that is not deleted"""
    deletion_version: str = ""
    """Its resourceVersion when its deletion began; "" where this agent has not seen that"""
    mount_failures: int = 0
    """how often in a row its volumes could not be made"""
    refreshed: float = 0
    next_sync: float = 0
    """When the runtime is asked about it again though nothing has changed, by time.monotonic(); until then only live volumes are seen to"""
    delays: dict[str, str] = field(default_factory=dict)
    """container -> id of the failed run whose back-off has had its event"""
    resizing: ResizeState = field(default_factory=ResizeState)

    async def unless_unwanted(self, work: Coroutine[Any, Any, T]) -> T | None:
        """Return what work returns, or None as soon as the pod is to end: a deletion waits for no pull and no hook.

        Source: upstream's pkg/kubelet/pod_workers.go cancels the work on a pod likewise.
        """
        return await until(self.unwanted, work)

    @property
    def views(self) -> dict[str, ProbeView]:
        """What the probes say, by container id."""
        return {run_id: probes.view for run_id, probes in self.probes.items()}

    def stop_probes(self, *kinds: str) -> None:
        """Ask no container any more by these kinds of probes; without any: by none."""
        for probes in self.probes.values():
            probes.stop(*kinds)
