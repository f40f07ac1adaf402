"""Workloads recover: what was healthy at the start is healthy again, by the measure of swaps and drains."""

import asyncio
import re

from moorings_core.base.component_helpers.workload_health import Baseline, Reading
from moorings_core.base.values.durations import parse_duration
from moorings_core.client import health, resources
from moorings_core.client.admin_client import with_client
from moorings_core.client.http import HttpClient
from moorings_core.ports.losses import enumeration
from moorings_core.ports.objects import is_deleting, key_of, name_of
from moorings_core.swaps.backend_swap import phase_of
from moorings_core.volumes import volume_moves
from moorings_labs.access import api_objects, pod_reasons
from moorings_labs.explore import canaries
from moorings_labs.explore.stage import Stage
from moorings_labs.explore.steps import Round

from .judge import Judge

READ_SECONDS = 5
BACK_OFF = re.compile(r"back-off (\S+) restarting")


class Recovery(Judge):
    """The canaries have to be whole. Of the rest, what is broken from the start is left alone."""

    promise = "workloads recover"

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._baseline = Baseline({})
        self._readings: list[Reading] = []
        self._unowned: list[Reading] = []
        self.back_off = 0.0
        """by how long a kubelet delayed a restart when that was first seen in this round; a crash loop makes it ever longer"""

    def begin(self, steps: Round) -> None:
        """Forget the last round's back-off."""
        self.back_off = 0

    def obstacle(self, healed: float) -> str:
        """Return the workloads, pods and operations that are not at rest."""
        objects, self._readings = with_client(self.stage.cluster.kubeconfig, _read)
        delays = BACK_OFF.findall(str([pod["status"] for pod in objects.pods]))
        self.back_off = self.back_off or max(map(parse_duration, delays), default=0)
        present = {reading.id for reading in self._readings}
        problems = [str(reading) for reading in self._readings if self._is_ill(reading)]
        problems += [f"Pod {reading.name} is gone, and has no owner" for reading in self._unowned if reading.id not in present]
        problems += [f"Pod {key_of(pod)} is still terminating" for pod in objects.pods if is_deleting(pod)]
        if problems:
            return "\n".join([enumeration(problems), *pod_reasons.describe(objects.pods)])
        return enumeration(self._unfinished_operations())

    def verify(self) -> None:
        """Remember the first healthy state."""
        if not self._baseline.levels:
            self._baseline = Baseline.of(self._readings)
            self._unowned = [reading for reading in self._readings if reading.name.kind == "Pod"]

    def _is_ill(self, reading: Reading) -> bool:
        if reading.name.namespace == canaries.NAMESPACE:
            return reading.level.healthy < reading.level.wanted
        return self._baseline.is_missed_by(reading)

    def _unfinished_operations(self) -> list[str]:
        lab = self.stage.lab
        swaps = [swap for swap in api_objects.list_of(lab, resources.BACKEND_SWAPS) if not phase_of(swap).is_final]
        ends = (volume_moves.COMPLETED, volume_moves.FAILED)
        all_moves = api_objects.list_of(lab, resources.VOLUME_MOVES) if lab.distribution.has("built-in moves") else []
        moves = [move for move in all_moves if volume_moves.phase_of(move) not in ends]
        return [f"{name_of(each)} has not finished: {each.get('status')}" for each in (*swaps, *moves)]


async def _read(client: HttpClient) -> tuple[health.ClusterObjects, list[Reading]]:
    async with asyncio.timeout(READ_SECONDS):
        objects = await health.ClusterObjects.read(client)
    return objects, list((await objects.survey()).readings)
