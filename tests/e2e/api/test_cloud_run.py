"""`moorings cloud` as processes, over HTTPS, for a cluster without a moorings server's controllers; the cloud is a double on loopback."""

import json
import signal
import subprocess
import sys
from contextlib import contextmanager

import pytest

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import LEASES, NODES, SERVICES
from moorings_core.ports.errors import NotFound
from moorings_labs.clouds.gce import GceDouble
from moorings_testing import node, service, until
from tests.cloud_doubles.loopback_only import loopback_only

MOORINGS = (sys.executable, "-m", "moorings_core.cli")


@pytest.fixture
def double():
    with loopback_only(), GceDouble() as double:
        double.add_instance("n1")
        yield double


@pytest.fixture
def files(api, double, tmp_path):
    config = tmp_path / "cloud.yaml"
    parameters = {"project": "test-project", "region": "europe-west4", "endpoint": double.url}
    config.write_text(json.dumps({"metadata": {"name": "outer"}, "cloud": {"backend": "gce", "parameters": parameters}}))
    return "--kubeconfig", str(tmp_path / "kubeconfig"), "--config", str(config)


@contextmanager
def running(files, log):
    """Run the controllers until the end of the block; they end by SIGTERM as a pod does."""
    with log.open("ab") as out:
        process = subprocess.Popen([*MOORINGS, "cloud", "run", *files], stdout=out, stderr=out)
    try:
        yield
        assert process.poll() is None, log.read_text()
        process.send_signal(signal.SIGTERM)
        assert process.wait(20) == 0, log.read_text()
    finally:
        process.kill()
        process.wait()


def verb(*words):
    done = subprocess.run([*MOORINGS, "cloud", *words, "-o", "json"], capture_output=True, text=True, timeout=60, check=True)
    return json.loads(done.stdout)


async def test_controllers_take_the_place_of_upstreams(double, files, tmp_path):
    log, client = tmp_path / "controllers.log", HttpClient.from_kubeconfig(tmp_path / "kubeconfig")
    taint = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}
    await client.create(NODES, node("n1", taints=[taint]))
    web = service("web", "default", type="LoadBalancer")
    await client.create(SERVICES, web)
    planned = {(each["for"], each["change"]) for each in verb("plan", *files)["changes"]}
    assert ("default/web", "create") in planned
    assert double.writes() == []

    async def ingress():
        return ((await client.get(SERVICES, "web", "default"))["status"].get("loadBalancer") or {}).get("ingress")

    with running(files, log):
        [entry] = await until(ingress, "the Service has an address")
        assert (await client.get(LEASES, "cloud-controller-manager", "kube-system"))["spec"]["holderIdentity"]

        async def is_known():
            return (await client.get(NODES, "n1"))["spec"].get("providerID") == "gce://test-project/europe-west4-a/n1"

        await until(is_known, "the node knows its machine")
        found = verb("status", *files)
        assert found["services"] == {"default/web": [entry["ip"]]}
        assert found["nodes"] == {"n1": "gce://test-project/europe-west4-a/n1"}
    await client.delete(SERVICES, "web", "default")  # while no controllers run

    async def is_gone():
        try:
            await client.get(SERVICES, "web", "default")
        except NotFound:
            return True
        return False

    with running(files, log):
        await until(is_gone, "the Service goes with its load balancer")
        await until(lambda: not any(double.list(kind) for kind in ("forwardingRules", "backendServices", "instanceGroups")))
    assert verb("sweep", *files)["resources"] == []
    await client.close()
