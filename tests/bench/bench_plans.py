"""How long `moorings diff` takes on a large cluster, for a file that changes the network and the backend of every claim.

In a second cluster the volumes are shared and idle, so the plan has to find a node for each by its StatefulSet's template.
"""

from __future__ import annotations

import json
import statistics
import subprocess
import sys
import tempfile
import timeit
from pathlib import Path

from moorings_core.base.component_helpers.volume_matching import BOUND_BY_CONTROLLER
from moorings_core.client.admin_client import with_client
from moorings_core.client.drain import read_placement
from moorings_core.client.health import survey
from moorings_core.client.resources import (
    CSI_NODES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    SERVICE_ACCOUNTS,
    STATEFUL_SETS,
)
from moorings_core.ports.client import Create, Patch
from moorings_testing import builders

from . import api_servers
from .report import figure

CLAIMS_A_NODE = 10
ROUNDS = 3
BEFORE = "network: {backend: wireguard}\nstorage: [{name: local, backend: image}]\n"
SHARED = "network: {backend: wireguard}\nstorage: [{name: local, backend: hostpath, parameters: {shared: true, root: /shared}}]\n"
HOSTNAME = "kubernetes.io/hostname"
AFTER = "network: {backend: vxlan}\nstorage: [{name: local, backend: hostpath, parameters: {allowVolumeExpansion: false}}]\n"
OWNER = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "uid": "1"}}


def node_objects(name: str, backend: str):
    node = builders.node(name, labels={HOSTNAME: name})
    yield NODES, node | {"status": node["status"] | {"nodeInfo": {"kubeletVersion": "v1.37.2+moorings.0.5.0"}}}
    yield CSI_NODES, {"metadata": {"name": name}, "spec": {"drivers": [{"name": f"{backend}.csi.moorings.dev", "nodeID": name}]}}


def claim_objects(name: str, backend: str, **spec):
    claim = builders.claim(name, storage_class="local", volume=name, metadata={"annotations": {BOUND_BY_CONTROLLER: "yes"}})
    volume = builders.volume(name, driver=f"{backend}.csi.moorings.dev", storage_class="local", claim=claim, **spec)
    yield PERSISTENT_VOLUME_CLAIMS, claim | {"status": {"phase": "Bound", "capacity": {"storage": "1Gi"}}}
    yield PERSISTENT_VOLUMES, volume | {"status": {"phase": "Bound"}}


def objects(nodes: int):
    """Yield nodes, each with pods that have a local volume."""
    for number in range(nodes):
        node = f"n{number}"
        yield from node_objects(node, "image")
        terms = [{"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": [node]}]}]
        for name in (f"{node}-{index}" for index in range(CLAIMS_A_NODE)):
            yield from claim_objects(name, "image", nodeAffinity={"required": {"nodeSelectorTerms": terms}})
            mounts = [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]
            yield PODS, builders.pod(name, node=node, ready=True, owner=OWNER, volumes=mounts)


def idle_objects(nodes: int):
    """Yield nodes, and as many StatefulSets that are scaled to 0, whose replicas must be on different nodes."""
    for number in range(nodes):
        yield from node_objects(f"n{number}", "hostpath")
        selector = {"matchLabels": {"app": f"db{number}"}}
        apart = {
            "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": HOSTNAME, "labelSelector": selector}]}
        }
        template = {"metadata": {"labels": selector["matchLabels"]}, "spec": builders.pod(affinity=apart)["spec"]}
        spec = {"replicas": 0, "selector": selector, "template": template, "volumeClaimTemplates": [builders.claim("data")]}
        yield STATEFUL_SETS, {"metadata": {"name": f"db{number}", "namespace": "default"}, "spec": spec}
        for index in range(CLAIMS_A_NODE):
            yield from claim_objects(f"data-db{number}-{index}", "hostpath")


async def fill(client, wanted) -> None:
    await client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": "default"}})
    for start in range(0, len(wanted), 50):
        batch = wanted[start : start + 50]
        results = [*await client.commit([Create(resource, item) for resource, item in batch])]
        statuses = [
            Patch(resource, item["metadata"].get("namespace", ""), item["metadata"]["name"], {"status": item["status"]}, "merge", "status")
            for resource, item in batch
            if "status" in item
        ]
        results += await client.commit(statuses)
        assert all(isinstance(result, dict) for result in results), results


def planned_losses(kubeconfig: Path, text: str) -> dict[str, int]:
    """Return the number of objects of each kind of loss in a plan that is refused at most for a missing flag."""
    command = [sys.executable, "-m", "moorings_core.cli", "diff", "--kubeconfig", str(kubeconfig), "-f", "-", "-o", "json"]
    steps = json.loads(subprocess.run(command, input=text, text=True, stdout=subprocess.PIPE, check=False).stdout)["steps"]
    refusals = [refusal for step in steps for refusal in step["refusals"] if not refusal.endswith("accepts that")]
    assert not refusals, refusals[:3]
    return {loss["kind"]: loss["count"] for step in steps for loss in step["losses"]}


def measure_placement(nodes: int) -> float:
    """Return the median seconds of a plan that has to place every volume."""
    with tempfile.TemporaryDirectory() as name, api_servers.moorings(Path(name), SHARED, run="api"):
        kubeconfig = Path(name, "kubeconfig")
        with_client(kubeconfig, lambda client: fill(client, list(idle_objects(nodes))))
        text = Path(name, "cluster.yaml").read_text().replace(SHARED, BEFORE)

        def diff() -> None:
            assert planned_losses(kubeconfig, text)["protection"] == nodes * CLAIMS_A_NODE

        return statistics.median(timeit.repeat(diff, number=1, repeat=ROUNDS))


def measure(nodes: int) -> dict[str, float]:
    """Return the median seconds of each part."""
    claims = nodes * CLAIMS_A_NODE
    with tempfile.TemporaryDirectory() as name, api_servers.moorings(Path(name), BEFORE, run="api"):
        kubeconfig = Path(name, "kubeconfig")
        with_client(kubeconfig, lambda client: fill(client, list(objects(nodes))))
        text = Path(name, "cluster.yaml").read_text().replace(BEFORE, AFTER)

        def diff() -> None:
            counts = planned_losses(kubeconfig, text)
            assert (counts["encryption"], counts["growth"]) == (nodes, claims), counts

        def removal() -> None:
            losses = with_client(kubeconfig, read_placement).losses([f"n{number}" for number in range(nodes // 2)])
            assert len(losses[0].objects) == claims // 2

        parts = {
            "moorings diff": diff,
            "the losses of half the nodes": removal,
            "a survey of health": lambda: with_client(kubeconfig, survey),
        }
        return {title: statistics.median(timeit.repeat(part, "gc.enable()", number=1, repeat=ROUNDS)) for title, part in parts.items()}


def main() -> None:
    small = measure(100)
    large = measure(1000)
    for title, seconds in small.items():
        figure(f"{title}, 100 nodes and 1,000 claims", seconds, "s", "<= 5")
        figure("  with ten times the objects", large[title] / seconds, "x", "<= 12")
    figure("moorings diff that places 1,000 idle claims on 100 nodes", measure_placement(100), "s", "<= 5")


if __name__ == "__main__":
    main()
