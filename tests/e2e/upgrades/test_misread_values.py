"""A stopped lab whose file release 0.3.0 misread keeps its values through a start and a swap, reports them, and can be corrected."""

import json

import pytest

from moorings_core.config import load_text
from tests.upgrades import release
from tests.upgrades.linked_lab import lab_of_release

pytestmark = [
    pytest.mark.lab,
    pytest.mark.timeout(400),
    pytest.mark.skipif(not release.is_in_history(), reason="needs the repository's history"),
]
LAB = """
server: {encryption: {resources: [Secrets]}}
network: {parameters: {vni: 0100}}
cloud: {backend: metal, parameters: {pools: [{name: 1.10, addresses: [192.0.2.0/28], autoAssign: "false"}]}}
storage: []
lab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}
"""


def stored(lab):
    config_map = json.loads(lab.kubectl("-n", "kube-system", "get", "configmap", "moorings", "-o", "json").stdout)
    config = load_text(config_map["data"]["cluster.yaml"])
    return config.network.parameters["vni"], config.cloud.parameters["pools"][0]["name"]


def status(lab):
    return lab.moorings("cluster", "status", check=False).stdout


def test_the_lab_starts_and_runs_until_apply_corrects_it(tmp_path):
    with lab_of_release(tmp_path, LAB, commit="700cb9c1") as lab:
        for node in ("node-1", "server"):
            lab.moorings("node", "poweroff", node)
        assert "did you mean 'secrets'?" in lab.moorings("up", "--no-merge", timeout=200).stderr
        assert "did you mean 'secrets'?" in lab.moorings("logs", "server").stdout
        report = status(lab)
        assert all(path in report for path in ("resources[0]", "vni", "pools[0].name", "pools[0].autoAssign")), report
        lab.moorings("swap", "network", "routed", timeout=200)
        assert stored(lab) == (64, 1.1)
        (swap,) = json.loads(lab.kubectl("get", "backendswaps", "-o", "json").stdout)["items"]
        assert swap["status"]["losses"] == [], "the earlier release's definition would prune this field"

        file = tmp_path / "corrected.yaml"
        file.write_text(LAB.replace("Secrets", "secrets").replace("0100", "100").replace('"false"', "false"))
        lab.moorings("apply", "-f", str(file), timeout=200)
        assert stored(lab) == (100, "1.10")
        report = status(lab)
        assert "1 of 1 Ready" in report and "cluster file" not in report
