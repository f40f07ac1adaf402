"""How long `moorings diff` takes on a large cluster, for a file that changes the network and the backend of every claim."""

from __future__ import annotations

import json
import statistics
import subprocess
import sys
import tempfile
import timeit
from pathlib import Path

from moorings_core.client.admin_client import with_client
from moorings_core.client.drain import read_placement
from moorings_core.client.health import survey
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, SERVICE_ACCOUNTS
from moorings_core.ports.client import Create, Patch
from moorings_testing import builders

from . import api_servers
from .report import figure

CLAIMS_A_NODE = 10
ROUNDS = 3
BEFORE = "network: {backend: wireguard}\nstorage: [{name: local, backend: image}]\n"
AFTER = "network: {backend: vxlan}\nstorage: [{name: local, backend: hostpath, parameters: {allowVolumeExpansion: false}}]\n"
OWNER = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "uid": "1"}}


def objects(nodes: int):
    """Yield nodes, each with pods that have a local volume."""
    for number in range(nodes):
        node = f"n{number}"
        yield NODES, builders.node(node)
        terms = [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}]
        for name in (f"{node}-{index}" for index in range(CLAIMS_A_NODE)):
            claim = builders.claim(name, storage_class="local", volume=name)
            place = {"required": {"nodeSelectorTerms": terms}}
            volume = builders.volume(name, driver="image.csi.moorings.dev", storage_class="local", claim=claim, nodeAffinity=place)
            yield PERSISTENT_VOLUME_CLAIMS, claim | {"status": {"phase": "Bound", "capacity": {"storage": "1Gi"}}}
            yield PERSISTENT_VOLUMES, volume | {"status": {"phase": "Bound"}}
            mounts = [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]
            yield PODS, builders.pod(name, node=node, ready=True, owner=OWNER, volumes=mounts)


async def fill(client, nodes: int) -> None:
    await client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": "default"}})
    wanted = list(objects(nodes))
    for start in range(0, len(wanted), 50):
        batch = wanted[start : start + 50]
        results = [*await client.commit([Create(resource, item) for resource, item in batch])]
        statuses = [
            Patch(resource, item["metadata"].get("namespace", ""), item["metadata"]["name"], {"status": item["status"]}, "merge", "status")
            for resource, item in batch
        ]
        results += await client.commit(statuses)
        assert all(isinstance(result, dict) for result in results), results


def measure(nodes: int) -> dict[str, float]:
    """Return the median seconds of each part."""
    claims = nodes * CLAIMS_A_NODE
    with tempfile.TemporaryDirectory() as name, api_servers.moorings(Path(name), BEFORE, run="api"):
        kubeconfig = Path(name, "kubeconfig")
        with_client(kubeconfig, lambda client: fill(client, nodes))
        text = Path(name, "cluster.yaml").read_text().replace(BEFORE, AFTER)

        def diff() -> None:
            command = [sys.executable, "-m", "moorings_core.cli", "diff", "--kubeconfig", str(kubeconfig), "-f", "-", "-o", "json"]
            plan = json.loads(subprocess.run(command, input=text, text=True, stdout=subprocess.PIPE, check=False).stdout)
            counts = {loss["kind"]: loss["count"] for step in plan["steps"] for loss in step["losses"]}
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


if __name__ == "__main__":
    main()
