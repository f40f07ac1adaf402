"""Pod cgroups: limits and removes the cgroup of each pod. The runtime creates it below the node's own, under the kubelet's names.

A runtime leaves the parent directory of a removed sandbox behind; on cgroup v1 there is one in every hierarchy.
"""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import NamedTuple

from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.base.log import get_logger
from moorings_core.ports.objects import Object, name_of, namespace_of, uid_of
from moorings_core.ports.runtime import Resources

from .cgroup_drivers import ROOT, CgroupDriver, hierarchies, is_unified
from .cgroup_stats import fields
from .container_spec import pod_resources
from .qos_cpu_shares import BEST_EFFORT, BURSTABLE, KUBEPODS, QosCpuShares

log = get_logger(__name__)
PLACES = ((KUBEPODS,), (KUBEPODS, BURSTABLE), (KUBEPODS, BEST_EFFORT))
"""Parents of pod cgroups: Guaranteed pods are in the first, alongside the other two QoS classes."""


class PodCgroups:
    """The cgroups of a node's pods."""

    def __init__(self, driver: CgroupDriver, capacity: Mapping[str, str] | None = None) -> None:
        self._driver = driver
        self.weights = QosCpuShares(driver, capacity)
        self.limits_of: Callable[[Object], Resources] = pod_resources

    def parent(self, pod: Object) -> str:
        """Return the cgroup under which a pod's containers go."""
        kind = qos_class(pod).lower()
        return self._driver.path(KUBEPODS, *(() if kind == "guaranteed" else (kind,)), f"pod{uid_of(pod)}")

    def limit(self, pod: Object, limits: Resources | None = None) -> None:
        """Set what all containers of a pod may use together, once the runtime has made their group. Logs what can't be limited.

        limits: others than those that the pod has.
        """
        try:
            self._driver.limit(self.parent(pod), limits or self.limits_of(pod))
        except OSError as error:
            log.warning("pod cgroup update failed", pod=name_of(pod), namespace=namespace_of(pod), error=str(error))
        self.weights.apply()

    def remove(self, uid: str) -> None:
        """Remove what is left of a pod's cgroups."""
        for place in PLACES:
            path = self._driver.path(*place, f"pod{uid}")
            if any((hierarchy / path.lstrip("/")).is_dir() for hierarchy in hierarchies()):
                self._driver.remove(path)

    def leftovers(self) -> set[str]:
        """Return the uids of all pods that have a cgroup."""
        places = [hierarchy / self._driver.path(*place).lstrip("/") for hierarchy in hierarchies() for place in PLACES]
        names = {self._driver.name(entry.name) for place in places if place.is_dir() for entry in place.iterdir() if entry.is_dir()}
        return {name.removeprefix("pod") for name in names if name.startswith("pod")} - {""}


class NodeUsage(NamedTuple):
    """What a node uses: cpu in seconds, the working set in bytes, and what else is counted of its memory, by the summary API's names."""

    cpu: float
    memory: int
    memory_stats: Mapping[str, int]


class NodeCgroup:
    """A node's own cgroup ("" is the root, as on a host of its own): what the node uses altogether."""

    def __init__(self, base: str = "") -> None:
        self._base = base.strip("/")

    def usage(self) -> NodeUsage:
        """Return what is used. Raises OSError where the kernel does not account for it."""
        if is_unified():
            directory = ROOT / self._base
            cpu, counts = fields((directory / "cpu.stat").read_text())["usage_usec"] / 1e6, fields((directory / "memory.stat").read_text())
            current = directory / "memory.current"
            if not current.exists():  # the root has none
                total, available = _machine_memory()
                return node_usage(cpu, total - available + counts["inactive_file"], total, counts)
            limit = (directory / "memory.max").read_text().strip()
            return node_usage(cpu, int(current.read_text()), _limit(limit), counts)
        cpu = int((ROOT / "cpuacct" / self._base / "cpuacct.usage").read_text()) / 1e9
        memory = ROOT / "memory" / self._base
        statistics = fields((memory / "memory.stat").read_text())
        counts = {name.removeprefix("total_"): count for name, count in statistics.items() if name.startswith("total_")}
        used, limit = ((memory / f"memory.{file}_in_bytes").read_text().strip() for file in ("usage", "limit"))
        return node_usage(cpu, int(used), _limit(limit), counts)


def node_usage(cpu: float, used: int, limit: int, counts: Mapping[str, int]) -> NodeUsage:
    """Return what a node uses by what its cgroup has counted (memory.stat of cgroup v2, or that of v1 with all below it). Pure."""
    working_set = max(used - counts.get("inactive_file", 0), 0)
    stats = {
        "availableBytes": max(limit - working_set, 0),
        "usageBytes": used,
        "rssBytes": counts.get("anon", counts.get("rss", 0)),
        "pageFaults": counts.get("pgfault", 0),
        "majorPageFaults": counts.get("pgmajfault", 0),
    }
    return NodeUsage(cpu, working_set, stats)


def _limit(text: str) -> int:
    """Return a cgroup's limit of memory, the machine's memory where it has none that is less."""
    total = _machine_memory()[0]
    return total if text == "max" else min(int(text), total)


def _machine_memory() -> tuple[int, int]:
    """Return what the machine has, and how much of it is available."""
    found = {line.split(":")[0]: int(line.split()[1]) * 1024 for line in Path("/proc/meminfo").read_text().splitlines()}
    return found["MemTotal"], found["MemAvailable"]
