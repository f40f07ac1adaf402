"""Volume statistics: kubelet_volume_stats_* metrics of the volumes of this node's pods, and reports of abnormal and full ones.

All are asked every LOOK_SECONDS; new and abnormal ones sooner. Source: CSI NodeGetVolumeStats, kubelet_volume_stats_*.
"""

import asyncio
from collections.abc import Iterable, Mapping
from types import MappingProxyType

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import Metric, register_source
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.ports.objects import Object

from .client import CsiError
from .node_stage_publish import CsiMounter
from .published_volume import PublishedVolume

log = get_logger(__name__)
# Starting pods comes before counting what they have.
LOOK_SECONDS = 60.0
SETTLE_SECONDS = 5.0

COMPONENT = "volumes"
FULL_COMPONENT = "full volumes"
LEAST_FREE_SHARE = 0.03
"""Of bytes or inodes. Source: the alert KubePersistentVolumeFillingUp of kubernetes-mixin"""
PREFIX = "kubelet_volume_stats_"
NOTHING: Mapping[str, list[Metric]] = MappingProxyType({})
NAMES = {
    csi.VolumeUsage.BYTES: (("total", "capacity_bytes"), ("available", "available_bytes"), ("used", "used_bytes")),
    csi.VolumeUsage.INODES: (("total", "inodes"), ("available", "inodes_free"), ("used", "inodes_used")),
}


class VolumeStats:
    """Asks the drivers of mounted volumes."""

    def __init__(self, mounted: CsiMounter, volumes: Informer, events: EventRecorder) -> None:
        self._mounted, self._volumes, self._events = mounted, volumes, events
        self._asked = asyncio.Event()
        self._told: dict[str, list[Metric]] = {}
        """By the place where the volume is staged"""
        self._unwell: dict[str, str] = {}
        """The problems of abnormal volumes, by the same place"""
        self._full: dict[str, str] = {}

    def ask_soon(self) -> None:
        """Look again, as something was mounted."""
        self._asked.set()

    async def run(self) -> None:
        """Look until cancelled."""
        with register_source(lambda: [measure for measures in self._told.values() for measure in measures]):
            try:
                await self._follow()
            finally:
                problems.clear(COMPONENT)
                problems.clear(FULL_COMPONENT)

    async def _follow(self) -> None:
        clock = asyncio.get_running_loop().time
        while True:
            await self._look()
            end = clock() + LOOK_SECONDS
            while clock() < end and (self._unwell or await self._is_asked_before(end)):
                self._asked.clear()
                await asyncio.sleep(SETTLE_SECONDS)
                await self._look({place: measures for place, measures in self._told.items() if place not in self._unwell})

    async def _look(self, known: Mapping[str, list[Metric]] = NOTHING) -> None:
        """Get the statistics of the volumes that are not known; drop those of unmounted ones."""
        present = _once_each(await asyncio.to_thread(self._mounted.mounted))
        self._told = {place: known[place] if place in known else await self._ask(published) for place, published in present.items()}
        self._unwell = {place: problem for place, problem in self._unwell.items() if place in present}
        problems.report(COMPONENT, "; ".join(sorted(self._unwell.values())))
        self._full = {place: problem for place, problem in self._full.items() if problem and place in present}
        problems.report(FULL_COMPONENT, "; ".join(sorted(self._full.values())))

    async def _is_asked_before(self, end: float) -> bool:
        """Wait until something was mounted, or all are to be asked again."""
        try:
            async with asyncio.timeout_at(end):
                await self._asked.wait()
        except TimeoutError:
            return False
        return True

    async def _ask(self, published: PublishedVolume) -> list[Metric]:
        volume = self._volumes.get(published.pv)
        reference: Object = (volume or {"spec": {}})["spec"].get("claimRef") or {}
        if not reference:
            return []
        try:
            answer = await self._mounted.stats(published)
        except CsiError as error:
            log.info("NodeGetVolumeStats failed", volume=published.pv, error=str(error))
            return []
        if answer is None:
            return []
        labels = (("namespace", reference["namespace"]), ("persistentvolumeclaim", reference["name"]))
        found = [
            Metric(PREFIX + name, f"Of a volume: {name}", labels, getattr(usage, field), "gauge")
            for usage in answer.usage
            for unit, fields in NAMES.items()
            if usage.unit == unit
            for field, name in fields
        ]
        shortage = shortage_of(answer.usage)
        self._full[published.staging] = shortage and f"claim {reference['namespace']}/{reference['name']} has {shortage}"
        if answer.HasField("volume_condition"):
            self._judge(published, reference, answer.volume_condition)
            abnormal = float(answer.volume_condition.abnormal)
            found.append(Metric(PREFIX + "health_status_abnormal", "Whether a volume is not well", labels, abnormal, "gauge"))
        return found

    def _judge(self, published: PublishedVolume, reference: Object, condition: csi.VolumeCondition) -> None:
        """Tell the claim once when its volume becomes unwell, and once when it is well again."""
        if condition.abnormal == (published.staging in self._unwell):
            return
        metadata = {k: reference[k] for k in ("name", "namespace", "uid")}
        claim = {"apiVersion": "v1", "kind": PERSISTENT_VOLUME_CLAIMS.kind, "metadata": metadata}
        if condition.abnormal:
            self._unwell[published.staging] = f"claim {reference['namespace']}/{reference['name']}: {condition.message}"
            self._events.event(claim, "Warning", "VolumeConditionAbnormal", condition.message)
        else:
            del self._unwell[published.staging]
            self._events.event(claim, "Normal", "VolumeConditionNormal", condition.message)


def shortage_of(usages: Iterable[csi.VolumeUsage]) -> str:
    """Return what a volume is running out of, or "". The text has no figures, because each change of it is a write to the Node."""
    for usage in usages:
        # A block volume has only a total, and btrfs counts no inodes.
        if usage.used and usage.available < LEAST_FREE_SHARE * (usage.used + usage.available):
            return f"less than {LEAST_FREE_SHARE:.0%} of its {'inodes' if usage.unit == csi.VolumeUsage.INODES else 'space'} free"
    return ""


def _once_each(published: Iterable[PublishedVolume]) -> dict[str, PublishedVolume]:
    """Return each volume of a claim once, by the place where it is staged; inline volumes have no claim to be listed under."""
    return {p.staging: p for p in published if not p.inline}
