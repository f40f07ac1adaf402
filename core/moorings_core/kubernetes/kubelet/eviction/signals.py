"""Eviction signals: what is left of a node's memory, disks, inodes and process ids, and what each pod uses of them.

Source: "Node-pressure Eviction" in upstream's documentation; the kernel's cgroup-v1/pids.rst; proc(5), loadavg.
"""

import asyncio
import os
import time
from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path

from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.base.polling import Attempts
from moorings_core.kernel.pid_limit import pid_limit
from moorings_core.kubernetes.kubelet.cgroup_drivers import ROOT, CgroupDriver, is_unified
from moorings_core.kubernetes.kubelet.cgroups import NodeCgroup, PodCgroups
from moorings_core.kubernetes.kubelet.local_storage_eviction import measure
from moorings_core.kubernetes.kubelet.pod_state import PodSettings
from moorings_core.kubernetes.kubelet.volumes.volume_manager import PLUGINS
from moorings_core.ports.objects import Object, uid_of
from moorings_core.ports.runtime import POD_UID, ContainerUsage, Runtime, RuntimeFailure

from .thresholds import INODES, MEMORY, PIDS, Observation, Threshold

log = get_logger(__name__)
COUNT_SECONDS = 15.0
"""containerd counts containers' files every 10 s. Source: stats_collect_period in its docs/cri/config.md"""
SETTLE_SECONDS = 1.0
"""containerd frees what was removed in the background, a moment later"""


class Signals:
    """Measures one node."""

    def __init__(self, runtime: Runtime, settings: PodSettings, driver: CgroupDriver) -> None:
        self._runtime, self._settings, self._cgroups = runtime, settings, PodCgroups(driver)
        self._images: Path | None = None
        self._failed = RepeatFilter(log.warning)

    async def observe(self) -> dict[str, Observation]:
        """Return the signals that can be read; one that can't keeps no other from being acted on."""
        try:
            self._images = self._images or await self._runtime.image_filesystem()
        except RuntimeFailure as error:
            self._failed("reading an eviction signal failed", signal="imagefs", error=str(error))
        return await asyncio.to_thread(self._observe)

    def _observe(self) -> dict[str, Observation]:
        found: dict[str, Observation] = {}
        readers: dict[str, Callable[[], dict[str, Observation]]] = {
            "memory": lambda: _memory(self._settings.cgroup),
            "nodefs": lambda: _filesystem("nodefs", self._settings.root),
            "imagefs": lambda: _filesystem("imagefs", self._images) if self._images else {},
            "pid": lambda: _pids(self._settings.cgroup),
        }
        for name, read in readers.items():
            try:
                found |= read()
            except OSError as error:
                self._failed("reading an eviction signal failed", signal=name, error=str(error))
        return found

    async def usage(self, pods: Sequence[Object], threshold: Threshold) -> dict[str, int]:
        """Return what pods use of a threshold's resource, by uid; those without containers are left out. Raises RuntimeFailure, OSError."""
        if threshold.resource == PIDS:
            counts = {uid_of(pod): _pid_file(self._cgroups.parent(pod), "current") for pod in pods}
            return {uid: int(count) for uid, count in counts.items() if count}
        used: Counter[str] = Counter()
        of_images, is_one = threshold.signal.startswith("imagefs"), self._is_one_filesystem()
        for container in await (self._runtime.usage() if threshold.resource == MEMORY else self._counted_again()):
            files = (container.inodes if threshold.resource == INODES else container.disk) if of_images or is_one else 0
            used[container.labels.get(POD_UID, "")] += container.memory if threshold.resource == MEMORY else files
        if threshold.resource != MEMORY and (is_one or not of_images):
            for pod in (each for each in pods if uid_of(each) in used):
                used[uid_of(pod)] += await asyncio.to_thread(self._local, pod, inodes=threshold.resource == INODES)
        return dict(used)

    async def _counted_again(self) -> Sequence[ContainerUsage]:
        """Return the usage once the runtime has counted files again: a pod that has just filled the disk looks small until then."""
        since = time.time()
        await asyncio.sleep(SETTLE_SECONDS)
        async for _ in Attempts(COUNT_SECONDS - SETTLE_SECONDS, SETTLE_SECONDS):
            found = await self._runtime.usage()
            if all(container.disk_at >= since for container in found):
                break
        return found

    def _is_one_filesystem(self) -> bool:
        return self._images is None or self._images.stat().st_dev == self._settings.root.stat().st_dev

    def _local(self, pod: Object, *, inodes: bool) -> int:
        """Return what a pod's logs and emptyDir volumes take of the node's file system."""
        volumes = self._settings.root / "pods" / uid_of(pod) / "volumes" / PLUGINS["emptyDir"]
        return sum(found.inodes if inodes else found.size for found in map(measure, (volumes, self._settings.log_directory(pod))))


def _memory(cgroup: str) -> dict[str, Observation]:
    used = NodeCgroup(cgroup).usage()
    available = used.memory_stats["availableBytes"]
    return {"memory.available": Observation(available, available + used.memory)}


def _filesystem(name: str, path: Path) -> dict[str, Observation]:
    found = os.statvfs(path)
    room = {f"{name}.available": Observation(found.f_bavail * found.f_frsize, found.f_blocks * found.f_frsize)}
    return room | ({f"{name}.inodesFree": Observation(found.f_favail, found.f_files)} if found.f_files else {})  # btrfs counts none


def _pids(cgroup: str) -> dict[str, Observation]:
    most = pid_limit()
    found = Observation(most - int(Path("/proc/loadavg").read_text().split()[3].partition("/")[2]), most)
    for group in (cgroup, *map(str, Path(cgroup).parents)):
        if (limit := _pid_file(group, "max")).isdigit():
            found = min(found, Observation(int(limit) - int(_pid_file(group, "current")), int(limit)))
    return {"pid.available": found}


def _pid_file(cgroup: str, name: str) -> str:
    try:
        return ((ROOT if is_unified() else ROOT / "pids") / cgroup.strip("/") / f"pids.{name}").read_text().strip()
    except FileNotFoundError:  # the root has none, nor a pod without a sandbox
        return ""
