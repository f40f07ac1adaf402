"""The stages that kwok publishes, which scripts/upstream.sh copies from its module: against kwok's own expected results, and at work."""

from __future__ import annotations

import json
from functools import partial

import pytest
import yaml

from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.simulated_nodes.addresses import NodeAddresses
from moorings_core.kubernetes.simulated_nodes.driver import OtherWrite
from moorings_core.kubernetes.simulated_nodes.kinds import Kinds, built_in_kinds
from moorings_core.kubernetes.simulated_nodes.pod_status import is_true
from moorings_core.kubernetes.simulated_nodes.stage_loading import load_stages
from moorings_core.kubernetes.simulated_nodes.stages import steps, templates
from moorings_core.kubernetes.simulated_nodes.stages.queries import Queries
from moorings_core.ports.client import Delete
from moorings_testing import pod
from tests.unit.simulated_nodes.support import in_phase, only, ready, seen, simulating
from tests.upstream.control_plane.conftest import need
from tests.upstream.control_plane.programs import UPSTREAM

STAGES = UPSTREAM / "kwok-stages"
KWOKS_NOW = 1136214245
JOB = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "j", "uid": "j"}}


@pytest.fixture(autouse=True)
def built():
    need("kwok-stages")


def placeholder(name, *arguments):
    """Return what kwok's own test has its functions answer."""
    call = f"{name}({', '.join(map(json.dumps, arguments))})" if arguments else name
    return [f"<{i} of {call}>" for i in (0, 1)] if "IPs" in name else f"<{call}>"


def described(write):
    if isinstance(write, Delete):
        return {"kind": "delete"}
    kind, patch = ("apply", write.if_exists or write.write) if isinstance(write, OtherWrite) else ("patch", write)
    return {"kind": kind, "data": patch.patch} | ({"subresource": patch.subresource} if patch.subresource else {})


def outcome(stage, obj, answers):
    found = [{"kind": "event", **action._asdict()} for action in stage.actions if isinstance(action, steps.Event)]
    found += map(
        described, steps.writes(stage.actions, templates.Subject(obj, NodeAddresses(()), KWOKS_NOW), built_in_kinds()[stage.kind], Kinds())
    )
    return stage.name, stage.weight(answers), sorted({seconds * 1e9 for seconds in stage.delay(answers, KWOKS_NOW)}), comparable(found)


def comparable(actions):
    """Leave out the patch's type, which differs for kwok's untyped test objects, and the words of healthy conditions."""
    kept = [{key: value for key, value in each.items() if key != "type" or each["kind"] == "event"} for each in actions]
    for each in kept:
        for condition in each.get("data", {}).get("status", {}).get("conditions") or ():
            if "lastHeartbeatTime" in condition and condition["reason"] != "nodeFailed":
                condition["message"] = ""
    return kept


@pytest.mark.parametrize("directory", ["node/fast", "node/chaos", "pod/fast", "pod/general", "volume/fast"])
def test_stages_give_what_kwok_expects_of_them(directory, monkeypatch):
    monkeypatch.setitem(templates.COMMON, "Now", partial(placeholder, "Now"))
    monkeypatch.setattr(steps, "_only_for", lambda write, metadata: write)
    for kind, functions in templates.FUNCTIONS.items():
        fixed = {
            name: partial(placeholder, name) for name in functions if "IP" in name or name in ("Now", "Version", "NodeName", "NodePort")
        }
        monkeypatch.setitem(templates.FUNCTIONS, kind, {**functions, **fixed})
    stages, inputs = load_stages([str(STAGES / directory)]), sorted((STAGES / directory).glob("testdata/*.input.yaml"))
    queries = Queries(query for stage in stages for query in stage.queries())
    assert inputs
    for file in inputs:
        obj, wanted = (
            yaml.load(each.read_text(), templates._Loader) for each in (file, file.with_name(file.name.replace(".input", ".output")))
        )
        answers = queries.answers(obj)
        found = [outcome(stage, obj, answers) for stage in stages if stage.kind == obj["kind"] and stage.selects(obj["metadata"], answers)]
        assert found == [(each["stage"], each["weight"], each.get("delay", [0]), comparable(each["next"])) for each in wanted["stages"]], (
            file
        )


async def test_the_stages_of_volumes_provision_and_delete_those_of_their_class(api):
    wanted = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    async with simulating(api, stages=directories("volume/fast")):
        for name, spec in (("other", wanted), ("data", wanted | {"storageClassName": "kwok-volume"})):
            await api.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": name, "namespace": "default"}, "spec": spec})
        claim = await seen(api, PERSISTENT_VOLUME_CLAIMS, "data", lambda obj: obj["status"]["phase"] == "Bound")
        name = claim["spec"]["volumeName"]
        volume = await seen(api, PERSISTENT_VOLUMES, name, lambda obj: obj["status"]["phase"] == "Bound")
        await api.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
        await seen(api, PERSISTENT_VOLUMES, name, lambda obj: "deletionTimestamp" in obj["metadata"])
        await only(api, PERSISTENT_VOLUMES, name)
    assert (volume["spec"]["claimRef"]["uid"], claim["status"]["capacity"]) == (claim["metadata"]["uid"], {"storage": "1Gi"})


def directories(*names):
    return [str(STAGES / name) for name in names]


async def test_the_fast_stages_make_nodes_and_pods_ready_and_end_pods(api):
    async with simulating(api, {"cpu": 4}, stages=directories("node/fast", "node/heartbeat-with-lease", "pod/fast")):
        node = await ready(api, "sim-1", NODES)
        await api.create(pod("a", node="sim-1"), pod("of-job", node="sim-1", owner=JOB, restartPolicy="Never"))
        running = await ready(api, "a")
        await in_phase(api, "of-job", "Succeeded")
        await api.client.delete(PODS, "a", "default")
        await only(api, PODS, "of-job")
    assert (node["status"]["phase"], node["status"]["allocatable"]["cpu"], running["status"]["podIP"]) == ("Running", "4", "240.0.0.2")


async def test_the_general_stages_run_init_containers_and_the_chaos_ones_fail_pods_and_nodes(api):
    stages = directories("node/fast", "node/chaos", "node/heartbeat", "pod/general", "pod/chaos")
    quick = {f"{each.name}.stage.kwok.x-k8s.io/jitter-delay": "10ms" for each in load_stages(stages)}
    async with simulating(api, stages=stages):
        await api.create(pod("a", node="sim-1", metadata={"annotations": quick}, initContainers=[{"name": "init", "image": "i"}]))
        running = await ready(api, "a")
        await api.client.patch(PODS, "a", "default", {"metadata": {"labels": {"pod-container-running-failed.stage.kwok.x-k8s.io": "true"}}})
        failed = await in_phase(api, "a", "Failed")
        await api.client.delete(PODS, "a", "default")
        await only(api, PODS)
        broken = {"labels": {"node-not-ready.stage.kwok.x-k8s.io": "true"}, "annotations": quick}
        changes = api.client.watch(
            NODES, since=(await api.client.patch(NODES, "sim-2", "", {"metadata": broken}))["metadata"]["resourceVersion"]
        )
        while is_true((await anext(changes)).object, "Ready"):
            pass
        await changes.aclose()
        await seen(api, NODES, "sim-1", lambda node: is_true(node, "Ready"))
    assert running["status"]["initContainerStatuses"][0]["state"]["terminated"]["exitCode"] == 0
    assert failed["status"]["containerStatuses"][0]["state"]["terminated"]["reason"] == "containerFailed"
