"""Image garbage collection: unused images are deleted, the least recently used first, when their disk is full or they are old.

Times of use are kept in memory: after a restart every image counts as just seen. Source: upstream's pkg/kubelet/images/image_gc_manager.go.
"""

import asyncio
import math
import os
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from moorings_core.base.component_helpers.pod_references import all_containers
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import Metric, register_source
from moorings_core.client.events import EventRecorder
from moorings_core.ports.cluster import KubeletConfig
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import Runtime, RuntimeFailure, RuntimeUnreachable, StoredImage

from .node_events import reference
from .pod_state import PodSettings

log = get_logger(__name__)
PERIODS = 6
"""Images are looked at once in so many of the profile's periods for storage: each minute by default"""


def bytes_to_free(config: KubeletConfig, available: int, capacity: int) -> int:
    """Return what brings a disk that has reached the high threshold down to the low one. Pure."""
    high = config.image_gc_high_threshold_percent
    if high == 100 or not capacity or 100 - available * 100 // capacity < high:
        return 0
    return max(capacity * (100 - config.image_gc_low_threshold_percent) // 100 - available, 0)


def plan(unused: Iterable[StoredImage], idle: Mapping[str, float], config: KubeletConfig, to_free: float) -> list[tuple[StoredImage, str]]:
    """Return the images to delete, each with the reason, "age" or "space". idle: seconds since their last use, by id. Pure."""
    chosen = []
    for image in sorted(unused, key=lambda each: -idle[each.id]):
        is_old = 0 < config.image_maximum_gc_age < idle[image.id]
        if is_old or (to_free > 0 and idle[image.id] >= config.image_minimum_gc_age):
            chosen.append((image, "age" if is_old else "space"))
            to_free -= image.size
    return chosen


class ImageGarbageCollector:
    """A component of the agent. pods: those of the node that have not ended, None while they are not known."""

    def __init__(self, runtime: Runtime, pods: Callable[[], Sequence[Object] | None], settings: PodSettings, events: EventRecorder) -> None:
        self._runtime, self._pods, self._settings, self._events = runtime, pods, settings, events
        self._used: dict[str, float] = {}
        self._deleted: Counter[str] = Counter()
        self._collecting = asyncio.Lock()

    async def run(self) -> None:
        """Collect until cancelled."""
        with register_source(self._measures):
            while True:
                await asyncio.sleep(self._settings.timing.storage_look * PERIODS)
                try:
                    await self.collect()
                except RuntimeUnreachable:
                    continue
                except (RuntimeFailure, OSError) as error:
                    self._warn("ImageGCFailed", str(error))

    async def collect(self) -> None:
        """Delete what the thresholds and ages ask for. Raises RuntimeFailure, OSError."""
        disk = await asyncio.to_thread(os.statvfs, await self._runtime.image_filesystem())
        wanted = bytes_to_free(self._settings.kubelet, disk.f_bavail * disk.f_frsize, disk.f_blocks * disk.f_frsize)
        if (freed := await self._free(wanted)) < wanted:
            self._warn("FreeDiskSpaceFailed", f"Attempted to free {wanted} bytes, but only found {freed} bytes of images eligible to free")

    async def delete_unused(self) -> None:
        """Delete all unused images that have the minimum age. Raises RuntimeFailure."""
        await self._free(math.inf)

    async def _free(self, wanted: float) -> int:
        async with self._collecting:
            unused, now, freed = await self._unused(), time.monotonic(), 0
            for image, reason in plan(unused, {each: now - at for each, at in self._used.items()}, self._settings.kubelet, wanted):
                try:
                    await self._runtime.remove_image(image.id)
                except RuntimeFailure as error:
                    log.warning("deleting an image failed", image=image.id, error=str(error))
                    continue
                log.info("image deleted", image=image.id, names=",".join(image.names), size=image.size, reason=reason)
                self._deleted[reason] += 1
                freed += image.size
            return freed

    async def _unused(self) -> list[StoredImage]:
        """Return the images that no container has and no pod names, and note the use of all others."""
        images, pods, now = await self._runtime.images(), self._pods(), time.monotonic()
        if pods is None:
            return []
        found = [await self._runtime.image(name) for name in {name for pod in pods for name in _named(pod)} if name]
        used = {each.id for each in found if each} | {container.image for container in await self._runtime.containers()}
        unused = [image for image in images if not image.pinned and used.isdisjoint((image.id, *image.names))]
        self._used = {image.id: now for image in images} | {image.id: self._used.get(image.id, now) for image in unused}
        return unused

    def _warn(self, reason: str, text: str) -> None:
        log.warning("image garbage collection failed", error=text)
        self._events.event(reference(self._settings.node), "Warning", reason, text)

    def _measures(self) -> Iterable[Metric]:
        text = "Images that were garbage collected"
        return [Metric("kubelet_image_garbage_collected", text, (("reason", why),), count) for why, count in self._deleted.items()]


def _named(pod: Object) -> Iterator[str]:
    yield from (container.get("image", "") for container in all_containers(pod["spec"]))
    yield from ((volume.get("image") or {}).get("reference", "") for volume in pod["spec"].get("volumes") or ())
