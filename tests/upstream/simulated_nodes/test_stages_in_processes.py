"""A custom kind and impersonation, by `moorings server` and by `moorings simulate-nodes` under upstream's API server."""

from __future__ import annotations

import json
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from moorings_labs.cluster import Cluster
from moorings_labs.pytest_plugin import MOORINGS
from tests.differential import peers
from tests.unit.simulated_nodes.test_stage_custom_kinds import MISSING, applying, definition, finishing
from tests.upstream.control_plane.conftest import need
from tests.upstream.control_plane.programs import token_kubeconfig

pytestmark = [pytest.mark.oracle, pytest.mark.timeout(300)]
LAB = {"nodes": [{"runtime": "simulated"}], "simulation": {"stages": [applying(), finishing(statusPatchAs={"username": "ann"})]}}


@dataclass(frozen=True, slots=True)
class BareServer(Cluster):
    file: Path = Path()

    @property
    def kubeconfig(self):
        return self.file


@pytest.fixture(params=["moorings", "upstream"])
def cluster(request, tmp_path):
    need("kube-apiserver", "etcd")
    data, file = tmp_path / "peer", tmp_path / "cluster.yaml"
    with closing(peers.upstream(data) if request.param == "upstream" else peers.Peer("moorings", data)) as peer:
        file.write_text(yaml.safe_dump({"server": {"port": peer.port}, "lab": LAB}))
        kubeconfig = token_kubeconfig(tmp_path / "kubeconfig", f"https://127.0.0.1:{peer.port}", peers.TOKEN)
        if request.param == "upstream":
            peer.start(*MOORINGS, "simulate-nodes", "-f", file, "--kubeconfig", kubeconfig)
        else:
            (data / "pki").mkdir()
            (data / "pki" / "tokens.csv").write_text(peers.TOKENS)
            peer.start(*MOORINGS, "server", "--config", file, "--data", data, "--advertise", "127.0.0.1", "--bind", "127.0.0.1")
        peer.wait_ready()
        yield BareServer(request.param, kubeconfig)


def test_a_custom_resource_is_applied_and_gets_its_status_from_a_user(cluster):
    def failure(words):
        cluster.wait_for(words, lambda: any(words in each["message"] for each in cluster.get("events")["items"]))

    failure(f"resourceRef: example.org/v2 Node {MISSING}")
    cluster.apply(json.dumps(definition("Cluster")))
    failure('User "ann" cannot patch resource "nodes/status" in API group "example.org"')
    cluster.kubectl("create", "clusterrolebinding", "ann", "--clusterrole=cluster-admin", "--user=ann")
    cluster.wait_for("the status", lambda: cluster.get("nodes.example.org", "sim-1").get("status") == {"phase": "Done"})
