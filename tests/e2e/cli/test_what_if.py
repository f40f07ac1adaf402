"""`moorings what-if` against real control planes, as a user who may only list; then the Deployment is applied."""

import json
import re
import subprocess
import sys
from collections import Counter

import pytest

from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.kubeconfig import kubeconfig
from moorings_core.client import resources as r
from moorings_core.client.http import HttpClient
from moorings_testing import builders as b
from moorings_testing import until
from tests.bench import api_servers

RBAC = "rbac.authorization.k8s.io"
ROLE = {"metadata": {"name": "lister"}, "rules": [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["list"]}]}
BINDING = {
    "metadata": {"name": "lister"},
    "roleRef": {"apiGroup": RBAC, "kind": "ClusterRole", "name": "lister"},
    "subjects": [{"apiGroup": RBAC, "kind": "User", "name": "lister"}],
}
UPSTREAM = pytest.param(api_servers.upstream, marks=[pytest.mark.oracle, pytest.mark.skipif(not api_servers.built(), reason="not built")])


def web(replicas):
    made = b.deployment("web", replicas=replicas)
    spec = made["spec"]["template"]["spec"]
    spec["containers"][0]["resources"], spec["tolerations"] = {"limits": {"cpu": "1"}}, [{"operator": "Exists"}]
    return made


@pytest.fixture(params=[api_servers.moorings, UPSTREAM])
def server(request, tmp_path):
    with request.param(tmp_path / "server") as running:
        authority = Authority.load_or_create(running.folder / "pki", "bench")
        url = f"https://127.0.0.1:{running.port}"
        (tmp_path / "lister").write_bytes(kubeconfig("bench", url, authority.cert_pem, "lister", authority.issue("lister")))
        yield running


@pytest.fixture
async def client(server):
    made = HttpClient.from_kubeconfig(server.folder / "kubeconfig")
    yield made
    await made.close()


async def test_it_foretells_where_a_deployment_goes_and_knows_it_afterwards(client, tmp_path):
    def ask(replicas):
        words = ["what-if", "--kubeconfig", tmp_path / "lister", "--add", "-", "--replicas", str(replicas), "-o", "json"]
        done = subprocess.run([sys.executable, "-m", "moorings_core.cli", *words], input=json.dumps(web(1)), capture_output=True, text=True)
        assert re.fullmatch(r"target: cluster, \S+\n", done.stderr)
        return done.returncode, json.loads(done.stdout)["pods"]

    async def placed():
        pods = [pod for pod in (await client.list(r.PODS)).items if pod["spec"].get("nodeName")]
        return len(pods) == 7 and Counter(pod["spec"]["nodeName"] for pod in pods)

    await client.create(r.CLUSTER_ROLES, ROLE)
    await client.create(r.CLUSTER_ROLE_BINDINGS, BINDING)
    for name, cpu in (("small", "1"), ("middle", "5"), ("large", "17")):
        await client.create(r.NODES, b.node(name, cpu=cpu, memory="64Gi"))
    await until(lambda: client.get(r.SERVICE_ACCOUNTS, "default", "default"))
    code, foretold = ask(7)
    await client.create(r.DEPLOYMENTS, web(7))
    assert (code, Counter(pod["node"] for pod in foretold)) == (0, await until(placed))
    code, more = ask(25)
    assert (code, Counter((pod["cause"], pod["outcome"]) for pod in more)) == (5, {("added", "placed"): 16, ("added", "waits"): 2})
