"""`cloud sweep --cluster --delete` deletes nothing unless it can tell that the kubeconfig's cluster is another one, or has stopped."""

import asyncio
import json
import socket

import pytest
from click.testing import CliRunner
from tests.unit.http.http2_peers import Served

from moorings_cloud.cli import cloud as command
from moorings_cloud.cli import verbs
from moorings_cloud.controller.component import CloudController
from moorings_cloud.engine.model import Observed
from moorings_core.base.http.message import Response
from moorings_core.base.pki.kubeconfig import kubeconfig

from .memory_cloud import MemoryCloud

PATH = "/api/v1/namespaces/kube-system"


@pytest.fixture
async def served(tmp_path, monkeypatch):
    async with Served(tmp_path) as server:
        url = f"https://127.0.0.1:{server.port}"
        (tmp_path / "kubeconfig").write_bytes(kubeconfig("shop", url, server.authority.cert_pem, "ann", server.authority.issue("ann")))
        monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))
        yield server


@pytest.fixture
def sweeps(tmp_path, monkeypatch):
    """Return a function that runs the command and returns whether it has deleted the cluster's resource."""
    cloud = MemoryCloud()
    group = Observed("group", "nodes", "cluster", {"members": []}, {"id": "group:0"})
    cloud.resources[group.key] = group
    monkeypatch.setattr(verbs, "controller_without_cluster", lambda file: CloudController(None, lambda uid: cloud, "shop"))
    (tmp_path / "cloud.yaml").touch()

    async def run(*words):
        arguments = ["sweep", "--cluster", "uid-1", "--config", str(tmp_path / "cloud.yaml"), "--delete", *words]
        result = await asyncio.to_thread(CliRunner().invoke, command, arguments)
        assert result.exit_code == (2 if cloud.resources else 0), result.output
        return not cloud.resources

    return run


def has_uid(served, uid):
    served.responses[PATH] = lambda: Response(200, json.dumps({"metadata": {"uid": uid}}).encode())


@pytest.mark.parametrize("status", [200, 401, 403, 404, 500, 503])
async def test_an_answer_without_the_uid_needs_force(served, sweeps, status):
    served.responses[PATH] = lambda: Response(status, b"{}")
    assert not await sweeps()
    assert await sweeps("--force")


async def test_an_unreadable_kubeconfig_needs_force(served, sweeps, tmp_path):
    (tmp_path / "kubeconfig").write_text("clusters: [")
    assert not await sweeps()


async def test_a_running_cluster_is_found_in_a_list_of_files_and_never_swept(served, sweeps, tmp_path, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", f"{tmp_path}/missing:{tmp_path}/kubeconfig")
    has_uid(served, "uid-1")
    assert not await sweeps()
    assert not await sweeps("--force")
    has_uid(served, "uid-2")
    assert await sweeps()


async def test_a_cluster_whose_server_has_stopped_is_swept(served, sweeps, tmp_path):
    with socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))
        file = tmp_path / "kubeconfig"
        file.write_text(file.read_text().replace(f":{served.port}", f":{not_listening.getsockname()[1]}"))
        assert await sweeps()


async def test_an_empty_uid_does_not_select_the_running_cluster(served, sweeps):
    assert not await sweeps("--cluster", "")
    assert not served.requests
