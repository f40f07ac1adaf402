"""How many pulls run at once, and when one is given up. Progress with containerd: e2e/lab/test_registry."""

import asyncio
import itertools

import pytest

from moorings_core.kubernetes.kubelet import image_manager
from moorings_core.kubernetes.kubelet.image_manager import ImagePuller
from moorings_core.ports.cluster import KubeletConfig
from moorings_core.ports.runtime import Download, RuntimeFailure


class Runtime:
    """Pulls end once `downloads` has given all of its answers."""

    def __init__(self, answers=()):
        self.answers, self.ended, self.running, self.most = iter(answers), asyncio.Event(), 0, 0

    async def pull(self, name):
        self.running += 1
        self.most = max(self.most, self.running)
        try:
            await self.ended.wait()
            await asyncio.sleep(0)
        finally:
            self.running -= 1

    async def downloads(self):
        try:
            return next(self.answers)
        except StopIteration:
            self.ended.set()
            return {}


@pytest.fixture(autouse=True)
def quick(monkeypatch):
    for name, seconds in {"LOOK_SECONDS": 0.01, "STALL_SECONDS": 0.05, "REPORT_FIRST": 0}.items():
        monkeypatch.setattr(image_manager, name, seconds)


@pytest.mark.parametrize(("given", "most"), [({}, 5), ({"serialize_image_pulls": True}, 1), ({"max_parallel_image_pulls": 2}, 2)])
async def test_pulls_at_once(given, most):
    runtime = Runtime()
    puller = ImagePuller(runtime, KubeletConfig(**given))
    await asyncio.gather(*(puller.pull(str(number), None, print) for number in range(5)))
    assert runtime.most == most


async def test_a_pull_has_no_deadline_while_data_arrives():
    reports = []
    runtime = Runtime({"layer": Download(count << 20, 20 << 20)} for count in range(20))
    await ImagePuller(runtime, KubeletConfig()).pull("image", None, reports.append)
    assert reports[-1] == "19.0 of 20.0 MiB of 1 unfinished layer"


async def test_a_pull_is_cancelled_when_nothing_arrives():
    runtime = Runtime(itertools.repeat({"layer": Download(1, 2)}))
    with pytest.raises(RuntimeFailure, match="no data has arrived"):
        await ImagePuller(runtime, KubeletConfig()).pull("image", None, print)
    assert runtime.running == 0
