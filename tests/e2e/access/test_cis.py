"""`moorings cis` on a real server: a new one passes, and each weakness that an administrator can bring about fails its row."""

import asyncio
import json
import ssl
import sys
import warnings

import pytest

from moorings_core.health.cis.endpoints import accepts_old_tls
from moorings_labs.cluster import run

from .server_process import Server


def cis(server):
    """Return the exit code, and the rows by name."""
    words = ["cis", "--kubeconfig", str(server.data / "pki/admin.kubeconfig"), "--data", str(server.data), "-o", "json"]
    done = run([sys.executable, "-m", "moorings_core.cli", *words], check=False)
    assert done.stderr == f"target: cluster, {server.url}\n"
    return done.returncode, {row["name"]: row for row in json.loads(done.stdout)}


def named(rows, result):
    return {name for name, row in rows.items() if row["result"] == result}


def start(server, **fields):
    server.start(run=["api", "controllers"], **fields)
    server.wait_for("the default account", lambda: server.kubectl("get", "serviceaccount", "default", check=False).returncode == 0)


@pytest.mark.security(1, 2, 16, 17, 18)
def test_a_new_cluster_with_seccomp_default_passes_and_nothing_is_stored(tmp_path):
    server = Server(tmp_path, {"kubelet": {"seccompDefault": True}})
    try:
        start(server)
        server.wait_for("the CA is published", lambda: "kube-root-ca.crt" in server.kubectl("get", "configmaps", "-o", "name").stdout)
        before = server.kubectl("get", "configmaps,secrets,pods", "-o", "name").stdout
        code, rows = cis(server)
        assert server.kubectl("get", "configmaps,secrets,pods", "-o", "name").stdout == before
    finally:
        server.stop()
    assert (code, named(rows, "FAIL"), len(rows)) == (0, set(), 18), rows
    assert named(rows, "SKIP") == {"agents' API"}
    assert int(rows["anonymous access"]["text"].split()[0]) > 50


def run_without_its_user_namespace(server):
    """As a kubelet would report it whose runtime ignores the field."""
    spec = {"hostUsers": False, "nodeName": "old", "containers": [{"name": "main", "image": "example.org/x"}]}
    server.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "unmapped"}, "spec": spec})
    status = {"name": "main", "image": "x", "imageID": "x", "ready": True, "restartCount": 0, "containerID": "containerd://1"}
    server.kubectl("patch", "pod", "unmapped", "--subresource=status", "-p", json.dumps({"status": {"containerStatuses": [status]}}))


def install_plugin(directory, monkeypatch):
    (directory / "careless-1.dist-info").mkdir(parents=True)
    (directory / "careless-1.dist-info/METADATA").write_text("Name: careless\nVersion: 1\n")
    (directory / "careless-1.dist-info/entry_points.txt").write_text("[moorings.addon]\ncareless = careless:Addon\n")
    (directory / "careless.py").write_text("import pickle\n\nread = lambda data: pickle.loads(data)\n")
    monkeypatch.setenv("PYTHONPATH", str(directory))


@pytest.mark.security(11, 18)
def test_each_weakness_fails_its_row_and_is_named(own_server, monkeypatch):
    own_server.more = {"network": {"parameters": {"cloudMetadata": True}}}
    start(own_server, audit={"enabled": False}, encryption={"resources": []})
    for role, group in (("view", "system:unauthenticated"), ("edit", "system:nodes")):
        own_server.kubectl("create", "clusterrolebinding", f"weak-{role}", f"--clusterrole={role}", f"--group={group}")
    own_server.kubectl("create", "rolebinding", "weak", "--clusterrole=admin", "--serviceaccount=default:default")
    own_server.kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=privileged")
    own_server.kubectl("create", "secret", "generic", "bootstrap-token-abcdef", "-n", "kube-system", "--type=bootstrap.kubernetes.io/token")
    lasting = {"name": "lasting", "annotations": {"kubernetes.io/service-account.name": "default"}}
    own_server.apply({"apiVersion": "v1", "kind": "Secret", "metadata": lasting, "type": "kubernetes.io/service-account-token"})
    (own_server.data / "pki/ca.key").chmod(0o644)
    own_server.wait_for("roles are aggregated", lambda: "secrets" in own_server.kubectl("get", "clusterrole", "admin", "-o", "json").stdout)
    own_server.wait_for("all of them", lambda: own_server.get("clusterrole", "view").get("rules"))
    own_server.apply({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "old"}})
    run_without_its_user_namespace(own_server)
    install_plugin(own_server.root / "site", monkeypatch)
    expected = {
        "user namespaces": "default/unmapped",
        "source code": "careless.py:3",
        "anonymous access": "/api/v1/configmaps",
        "node authorizer": "get secrets",
        "RBAC escalation": "create pods",
        "bound tokens": "default/lasting",
        "encryption at rest": "server.encryption.resources",
        "audit log": "server.audit.enabled",
        "Pod Security": "admit any pod: default",
        "seccomp": "kubelet.seccompDefault",
        "cloud metadata": "cloudMetadata",
        "joining": "bootstrap-token-abcdef",
        "file modes": "ca.key",
    }
    code, rows = cis(own_server)
    assert (code, named(rows, "FAIL")) == (1, set(expected))
    assert {name: words for name, words in expected.items() if words in rows[name]["text"]} == expected, rows


@pytest.mark.security(2)
async def test_a_server_that_speaks_tls_1_1_is_noticed(server):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(server.data / "pki/server.crt", server.data / "pki/server.key")
    context.set_ciphers("ALL:@SECLEVEL=0")
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        context.minimum_version = ssl.TLSVersion.TLSv1
    async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0, ssl=context) as old:
        assert await accepts_old_tls(*old.sockets[0].getsockname())
    assert not await accepts_old_tls(server.address, server.port)
