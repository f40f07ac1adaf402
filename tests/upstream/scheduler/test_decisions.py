"""Upstream's kube-scheduler decides for random pods, one at a time: ours would choose among the same nodes, or give the same reasons."""

from __future__ import annotations

import copy
from collections import Counter
from functools import partial

import pytest

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NAMESPACES, NODES, PODS, SERVICE_ACCOUNTS, SERVICES
from moorings_core.kubernetes.scheduler.configuration import configuration
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_testing import until
from tests.bench import scheduler_planes
from tests.bench.api_servers import built
from tests.unit.scheduler.test_random_traces import GPU, Draw

pytestmark = [pytest.mark.oracle, pytest.mark.skipif(not built(), reason="upstream's programs are not built: `make upstream` builds them")]
PODS_DECIDED, TIES = 150, 400
RESOURCES = [{"name": "cpu", "weight": 2}, {"name": "memory"}, {"name": GPU, "weight": 3}]
OTHER = {
    "schedulerName": "other",
    "plugins": {
        "multiPoint": {"enabled": [{"name": "NodeResourcesFit", "weight": 5}, {"name": "TaintToleration"}]},
        "score": {"disabled": [{"name": "NodeAffinity"}], "enabled": [{"name": "ImageLocality", "weight": 3}]},
    },
    "pluginConfig": [
        {"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated", "resources": RESOURCES}}},
        {"name": "InterPodAffinity", "args": {"hardPodAffinityWeight": 40}},
    ],
}
CONFIGURATION = {"profiles": [{"schedulerName": "default-scheduler"}, OTHER]}


def valid(template, name):
    """Return a pod of a random template, as the API takes it."""
    made = copy.deepcopy(template) | {"apiVersion": "v1", "kind": "Pod"}
    spec, resources = made["spec"], made["spec"]["containers"][0]["resources"]
    made["metadata"] = {"name": name, "namespace": made["metadata"]["namespace"], "labels": made["metadata"]["labels"]}
    spec.pop("priority", None)
    resources["limits"] = {GPU: "1"} if GPU in resources["requests"] else {}
    for port in spec["containers"][0].get("ports", ()):
        port["containerPort"] = 80
    spread = {(each["topologyKey"], each["whenUnsatisfiable"]): each for each in spec.get("topologySpreadConstraints", ())}
    for each in spread.values():
        each.pop("minDomains" if each["whenUnsatisfiable"] == "ScheduleAnyway" else "", None)
    spec["topologySpreadConstraints"] = list(spread.values())
    return made


async def fill(client, draw, ours):
    for namespace in "de":
        await client.create(NAMESPACES, {"metadata": {"name": namespace}})
        await client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": namespace}})
    service = {"metadata": {"name": "a", "namespace": "d"}, "spec": {"selector": {"app": "a"}, "ports": [{"port": 80}]}}
    ours.add(SERVICES, [await client.create(SERVICES, service)])
    for made in (draw.node(f"n{number}") for number in range(16)):
        await client.create(NODES, made)
        ours.add(NODES, [await client.patch(NODES, made["metadata"]["name"], "", {"spec": {"taints": made["spec"]["taints"]}})])


async def decided(client, name, namespace):
    pod = await client.get(PODS, name, namespace)
    return pod if pod["status"].get("conditions") else None


async def test_upstream_decides_as_we_would(tmp_path):
    draw, ours, seen, differences = Draw(1), OfflineScheduler(configuration(CONFIGURATION).profiles), Counter(), []
    with scheduler_planes.upstream(tmp_path, CONFIGURATION, "--feature-gates=OpportunisticBatching=false") as (_, begin):
        client = HttpClient.from_kubeconfig(tmp_path / "kubeconfig")
        await fill(client, draw, ours)
        begin()
        for name in (f"p{number}" for number in range(PODS_DECIDED)):
            pod = await client.create(PODS, valid(draw.template(), name))
            theirs, own = await until(partial(decided, client, name, pod["metadata"]["namespace"])), ours.schedule(pod)
            seen[bool(node := theirs["spec"].get("nodeName"))] += 1
            if node:
                if not any(ours.schedule(pod).result.node == node for _ in range(TIES)):
                    differences.append((name, node, own.result.node))
                ours.add(PODS, [theirs])
                continue
            await client.delete(PODS, name, pod["metadata"]["namespace"])
            message = theirs["status"]["conditions"][0]["message"]
            if own.result.node or (message != own.message() and "matchFields" not in str(pod["spec"]["affinity"])):
                differences.append((name, message, own.result.node or own.message()))
        await client.close()
    assert differences == []
    assert min(seen[True], seen[False]) > 10
