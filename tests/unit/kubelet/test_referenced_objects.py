"""When ConfigMaps, Secrets and tokens are fetched, and how long they are cached."""

import asyncio
import datetime
from types import SimpleNamespace

import pytest

from moorings_core.kubernetes.kubelet import pod_volumes
from moorings_core.kubernetes.kubelet.volumes import referenced_objects
from moorings_core.kubernetes.kubelet.volumes.referenced_objects import ReferencedObjects
from moorings_core.ports.cluster import Timing
from moorings_core.ports.errors import NotFound

from .builders import container, pod


class Api:
    """Holds objects by name and notes what was asked."""

    def __init__(self):
        self.objects, self.asked = {"m": {"data": {"a": "1"}}}, []

    async def get(self, resource, name, namespace):
        self.asked.append(name)
        if name not in self.objects:
            raise NotFound(name)
        return self.objects[name]

    async def create(self, resource, body, *, subresource, name):
        self.asked.append(f"token of {name}")
        assert body["spec"]["boundObjectRef"] == {"kind": "Pod", "apiVersion": "v1", "name": "p", "uid": "u"}
        end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=self.seconds)
        return {"status": {"token": f"t{len(self.asked)}", "expirationTimestamp": end.isoformat()}}

    seconds = 600


@pytest.fixture
def api():
    return Api()


def mounting(name="m", optional=False):
    return pod(volumes=[{"name": "v", "configMap": {"name": name, "optional": optional}}])


async def test_a_starting_pod_gets_what_is_there_now(api):
    sources = ReferencedObjects(api)
    assert (await sources.fetch(mounting())).raw("ConfigMap", "m") == {"a": b"1"}
    api.objects["m"] = {"data": {"a": "2"}}
    assert (await sources.fetch(mounting())).raw("ConfigMap", "m") == {"a": b"2"}


async def test_refreshing_pods_share_what_was_fetched_a_moment_ago(api):
    sources = ReferencedObjects(api)
    for _ in range(5):
        found = await sources.fetch(mounting(), age=60)
    assert api.asked == ["m"]
    assert found.raw("ConfigMap", "m") == {"a": b"1"}


async def test_a_pod_that_shares_an_old_answer_is_due_when_that_is(api, monkeypatch):
    now, shown = [1000.0], []

    async def write(pod, snapshot, allocatable):
        shown.append(snapshot.raw("ConfigMap", "m")["a"])

    for module in (pod_volumes, referenced_objects):
        monkeypatch.setattr(module, "time", SimpleNamespace(monotonic=lambda: now[0]))
    volumes = pod_volumes.PodVolumes(api, SimpleNamespace(refresh=write), SimpleNamespace(timing=Timing(), allocatable={}), None)
    first, second = SimpleNamespace(refreshed=0), SimpleNamespace(refreshed=0)
    await volumes.refresh(mounting(), first)
    api.objects["m"] = {"data": {"a": "2"}}
    now[0] += 50
    due = await volumes.refresh(mounting(), second)
    now[0] += due + 0.001
    await volumes.refresh(mounting(), second)
    assert shown == [b"1", b"1", b"2"] and now[0] < 1060


async def test_pods_that_start_together_ask_together(api, monkeypatch):
    get = api.get

    async def slowly(*words):
        found = await get(*words)
        await asyncio.sleep(0.01)
        return found

    monkeypatch.setattr(api, "get", slowly)
    sources = ReferencedObjects(api)
    found = await asyncio.gather(*(sources.fetch(mounting()) for _ in range(20)))
    assert {f.raw("ConfigMap", "m")["a"] for f in found} == {b"1"}
    assert len(api.asked) <= 2


async def test_what_is_not_there_is_none_and_is_found_as_soon_as_it_is(api):
    sources = ReferencedObjects(api)
    assert (await sources.fetch(mounting("late"))).raw("ConfigMap", "late") is None
    api.objects["late"] = {"data": {}}
    assert (await sources.fetch(mounting("late"))).raw("ConfigMap", "late") == {}


async def test_everything_that_containers_and_volumes_name_is_fetched_once(api):
    env = [{"name": "X", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}]
    main = container(env=env, envFrom=[{"configMapRef": {"name": "m"}}])
    volumes = [{"name": "v", "projected": {"sources": [{"configMap": {"name": "m"}}, {"secret": {"name": "t"}}]}}]
    await ReferencedObjects(api).fetch(pod(main, initContainers=[container("i", envFrom=[{"secretRef": {"name": "u"}}])], volumes=volumes))
    assert sorted(api.asked) == ["m", "s", "t", "u"]


async def test_a_token_is_kept_until_most_of_its_life_is_over(api):
    volumes = [{"name": "v", "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}}]
    spec, sources = pod(volumes=volumes, serviceAccountName="sa"), ReferencedObjects(api)
    first = (await sources.fetch(spec)).token({})
    assert (await sources.fetch(spec)).token({}) == first
    assert api.asked == ["token of sa"]
    sources.forget("u")
    api.seconds = 0
    for _ in range(2):
        await sources.fetch(spec)
    assert api.asked == ["token of sa"] * 3
