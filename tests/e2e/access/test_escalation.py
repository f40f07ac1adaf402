"""Ways from one permission to others, and from none to any: each is tried on a real server, and refused."""

import base64
import json
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from moorings_core.client import kubeconfig
from moorings_core.client.http import HttpClient
from moorings_testing import builders

RBAC, CSR = "/apis/rbac.authorization.k8s.io/v1", "/apis/certificates.k8s.io/v1/certificatesigningrequests"
DEFAULT = "/api/v1/namespaces/default"
CLIENT, KUBELET = "kubernetes.io/kube-apiserver-client", "kubernetes.io/kube-apiserver-client-kubelet"
METHODS = {"get": "GET", "list": "GET", "create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE"}


@asynccontextmanager
async def caller(server, user="", *groups):
    """Yield a function that returns the status and text of an answer; without a user for an anonymous one."""
    credentials = kubeconfig.load(server.with_certificate(user or "unused", *groups))
    client = HttpClient(credentials if user else replace(credentials, certificate=kubeconfig.Pem(), key=kubeconfig.Pem()))

    async def ask(method, path, body=None):
        headers = {"Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
        answer = await client.raw(method, path, headers=headers, body=json.dumps(body).encode() if body is not None else b"")
        return answer.status, answer.body.decode()

    try:
        yield ask
    finally:
        await client.close()


def grant(server, user, group, resources, verbs):
    rule = {"apiGroups": [group], "resources": resources, "verbs": verbs}
    server.apply({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": user}, "rules": [rule]})
    server.kubectl("create", "clusterrolebinding", user, f"--clusterrole={user}", f"--user={user}")


def signing_request(name, subject, signer):
    builder = x509.CertificateSigningRequestBuilder(x509.Name.from_rfc4514_string(subject))
    pem = builder.sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
    spec = {"request": base64.b64encode(pem).decode(), "signerName": signer, "usages": ["digital signature", "client auth"]}
    return {"metadata": {"name": name}, "spec": spec}


def pod(name, **spec):
    return builders.pod(name, "", image="example.org/x", **spec)


@pytest.fixture(scope="module", autouse=True)
def default_account(server):
    server.wait_for("the default account", lambda: server.kubectl("get", "serviceaccount", "default", check=False).returncode == 0)


@pytest.mark.security(1)
async def test_every_verb_of_every_discovered_resource_is_refused_without_credentials(server):
    requests = set()
    async with caller(server, "root", "system:masters") as ask:
        groups = json.loads((await ask("GET", "/apis"))[1])["groups"]
        for root in ("/api/v1", *(f"/apis/{version['groupVersion']}" for group in groups for version in group["versions"])):
            requests.add(("GET", root))
            for each in json.loads((await ask("GET", root))[1])["resources"]:
                plural, _, part = each["name"].partition("/")
                collection = f"{root}{'/namespaces/default' * each['namespaced']}/{plural}"
                paths = [f"{collection}/x/{part}"] if part else [collection, f"{collection}/x"]
                requests |= {(METHODS[verb], path) for verb in each["verbs"] if verb in METHODS for path in paths}
    async with caller(server) as ask:
        assert len(requests) > 500
        assert [each for each in sorted(requests) if (await ask(*each))[0] != 403] == []


@pytest.mark.security(4, 14)
async def test_a_node_creates_no_pod_taint_or_certificate_for_another_and_loses_a_secret_with_its_pod(server):
    async with caller(server, "root", "system:masters") as admin, caller(server, "system:node:a", "system:nodes") as node:
        for name in "ab":
            await admin("POST", "/api/v1/nodes", {"metadata": {"name": name}})
        mirror = pod("mirror", nodeName="b") | {"metadata": {"name": "mirror", "annotations": {"kubernetes.io/config.mirror": "x"}}}
        assert_refused(await node("POST", f"{DEFAULT}/pods", mirror), "spec.nodeName set to itself")
        assert_refused(await node("PATCH", "/api/v1/nodes/b", {"spec": {"taints": [{"key": "a", "effect": "NoExecute"}]}}), "modify node")
        requests = {name: signing_request(f"node-{name}", f"CN=system:node:{name},O=system:nodes", KUBELET) for name in "ab"}
        assert [(await node("POST", CSR, requests[name]))[0] for name in "ab"] == [201, 403]
        await admin("POST", f"{DEFAULT}/secrets", {"metadata": {"name": "word"}})
        await admin("POST", f"{DEFAULT}/pods", pod("user", nodeName="a", volumes=[{"name": "v", "secret": {"secretName": "word"}}]))
        assert (await node("GET", f"{DEFAULT}/secrets/word"))[0] == 200
        await admin("DELETE", f"{DEFAULT}/pods/user", {"gracePeriodSeconds": 0})
        assert_refused(await node("GET", f"{DEFAULT}/secrets/word"), "no relationship found")


def assert_refused(answer, words):
    assert answer[0] == 403 and words in answer[1], answer


@pytest.mark.security(5)
async def test_an_aggregation_rule_requires_all_permissions(server):
    grant(server, "gatherer", "rbac.authorization.k8s.io", ["clusterroles"], ["create", "patch"])
    rule = {"aggregationRule": {"clusterRoleSelectors": [{"matchLabels": {"kubernetes.io/bootstrapping": "rbac-defaults"}}]}}
    async with caller(server, "gatherer") as ask:
        assert (await ask("POST", f"{RBAC}/clusterroles", {"metadata": {"name": "empty"}}))[0] == 201
        assert_refused(await ask("POST", f"{RBAC}/clusterroles", {"metadata": {"name": "all"}, **rule}), "aggregationRule")
        assert_refused(await ask("PATCH", f"{RBAC}/clusterroles/gatherer", rule), "aggregationRule")


@pytest.mark.security(5)
async def test_a_certificate_is_approved_and_signed_only_with_the_signer_s_verbs_and_never_for_masters(server):
    resources = [f"certificatesigningrequests{part}" for part in ("", "/approval", "/status")]
    grant(server, "asker", "certificates.k8s.io", resources, ["create", "patch", "get"])
    approved = {"status": {"conditions": [{"type": "Approved", "status": "True"}]}}
    async with caller(server, "asker") as ask:
        assert_refused(await ask("POST", CSR, signing_request("master", "CN=a,O=system:masters", CLIENT)), "system:masters")
        assert (await ask("POST", CSR, signing_request("own", "CN=admin,O=kubeadm:cluster-admins", CLIENT) | approved))[0] == 201
        assert_refused(await ask("PATCH", f"{CSR}/own/approval", approved), "not permitted to approve")
        await ask("PATCH", f"{CSR}/own/status", approved)
        await ask("PATCH", f"{CSR}/own", approved)
    assert not server.get("csr", "own").get("status")


@pytest.mark.security(5)
async def test_a_permission_for_a_resource_or_its_status_opens_no_other_subresource(server):
    grant(server, "keeper", "", ["pods", "nodes", "serviceaccounts"], ["*"])
    grant(server, "reporter", "", ["*/status"], ["patch"])
    parts = [f"{DEFAULT}/pods/kept/{part}" for part in ("exec", "attach", "portforward", "proxy", "log", "status", "binding", "eviction")]
    parts += [f"{DEFAULT}/pods/kept/ephemeralcontainers", f"{DEFAULT}/serviceaccounts/default/token", "/api/v1/nodes/none/proxy/pods"]
    changed = {"spec": {"containers": [{"name": "main", "image": "example.org/other"}]}}
    async with caller(server, "keeper") as keeper, caller(server, "reporter") as reporter:
        assert (await keeper("POST", f"{DEFAULT}/pods", pod("kept")))[0] == 201
        assert {(await keeper(method, path))[0] for path in parts for method in ("GET", "POST", "PATCH")} == {403}
        assert (await reporter("PATCH", f"{DEFAULT}/pods/kept", changed))[0] == 403
        assert (await reporter("PATCH", f"{DEFAULT}/pods/kept/status", changed))[0] == 200
    assert server.get("pod", "kept")["spec"]["containers"][0]["image"] == "example.org/x"


@pytest.mark.security(5, 9, 16)
async def test_who_creates_pods_reaches_neither_the_node_nor_the_secrets_of_other_namespaces(server):
    """Those of the pod's own namespace are open to it, as upstream."""
    grant(server, "creator", "", ["pods", "pods/ephemeralcontainers"], ["create", "patch"])
    debugger = {"name": "debug", "image": "x", "securityContext": {"privileged": True}}
    async with caller(server, "creator") as ask, caller(server, "system:node:c", "system:nodes") as node:
        assert_refused(await ask("POST", f"{DEFAULT}/pods", pod("host", volumes=[{"name": "v", "hostPath": {"path": "/"}}])), "hostPath")
        volumes = [{"name": "w", "secret": {"secretName": "moorings-ca-rotation"}}]
        assert (await ask("POST", f"{DEFAULT}/pods", pod("lure", nodeName="c", volumes=volumes)))[0] == 201
        assert_refused(await node("GET", "/api/v1/namespaces/kube-system/secrets/moorings-ca-rotation"), "no relationship found")
        answer = await ask("PATCH", f"{DEFAULT}/pods/lure/ephemeralcontainers", {"spec": {"ephemeralContainers": [debugger]}})
        assert_refused(answer, "violates PodSecurity")


@pytest.mark.security(9)
def test_a_template_beyond_the_level_is_warned_of(server):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": pod("", hostPID=True)["spec"]}
    spec = {"replicas": 0, "selector": {"matchLabels": {"a": "b"}}, "template": template}
    made = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "host"}, "spec": spec}
    assert 'would violate PodSecurity "baseline:latest"' in server.kubectl("create", "-f", "-", stdin=json.dumps(made)).stderr


@pytest.mark.security(15)
async def test_labels_and_annotations_are_limited(server):
    async with caller(server, "root", "system:masters") as ask:
        for field, value in (("labels", {"a": "x" * 64}), ("labels", {"x" * 64: "a"}), ("annotations", {"a": "x" * (256 << 10)})):
            status, text = await ask("POST", f"{DEFAULT}/configmaps", {"metadata": {"name": "long", field: value}})
            assert status == 422 and f"metadata.{field}" in text


@pytest.mark.security(5)
async def test_writing_kube_system_does_not_allow_configuring_servers_and_agents(server):
    grant(server, "tool", "*", ["configmaps", "secrets", "leases"], ["create", "patch"])
    system = "/api/v1/namespaces/kube-system"
    leases = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
    owner = {"apiVersion": "v1", "kind": "Pod", "name": "gone", "uid": "1"}
    changes = [{"annotations": {f"moorings.dev/{key}": "{}"}} for key in ("storage-drivers", "cloud", "cloud-leaving", "store")]
    changes += [{"ownerReferences": [owner]}, {"finalizers": ["example.org/keep"]}]
    as_server = {"labels": {"apiserver.kubernetes.io/identity": "kube-apiserver"}}
    async with caller(server, "tool") as ask:
        for patch in ({"immutable": True}, *({"metadata": change} for change in changes)):
            assert_refused(await ask("PATCH", f"{system}/configmaps/moorings", patch), "escalate")
        for plural, name in (("configmaps", "moorings-pod-blocks"), ("secrets", "moorings"), ("secrets", "moorings-ca-rotation")):
            assert_refused(await ask("POST", f"{system}/{plural}", {"metadata": {"name": name}}), "escalate")
        assert (await ask("PATCH", f"{system}/configmaps/moorings", {"metadata": {"annotations": {"example.org/note": "a"}}}))[0] == 200
        assert (await ask("POST", leases, {"metadata": {"name": "own"}}))[0] == 201
        assert_refused(await ask("PATCH", f"{leases}/own", {"metadata": as_server}), "escalate")
    uid = server.get("service", "kubernetes")["metadata"]["uid"]
    election = {"name": f"metal-{uid}", "annotations": {"moorings.dev/service": "default/kubernetes"}}
    async with caller(server, "system:node:d", "system:nodes") as node:
        assert_refused(await node("POST", leases, {"metadata": election | as_server}), "escalate")
        assert (await node("POST", leases, {"metadata": election}))[0] == 201


@pytest.mark.security(4)
async def test_a_deleted_node_neither_lists_secrets_nor_renews_its_certificate(server):
    server.kubectl("create", "namespace", "keys")
    server.kubectl("-n", "keys", "create", "role", "read", "--verb=list", "--resource=secrets")
    server.kubectl("-n", "keys", "create", "rolebinding", "read", "--role=read", "--group=system:nodes")
    renewal = signing_request("renewal", "CN=system:node:e,O=system:nodes", "moorings.dev/node-renewal")
    async with caller(server, "system:node:e", "system:nodes") as node:
        assert (await node("POST", "/api/v1/nodes", {"metadata": {"name": "e"}}))[0] == 201
        assert_refused(await node("PATCH", "/api/v1/nodes/e", {"metadata": {"labels": {"moorings.dev/simulated": "true"}}}), "labels")
        assert (await node("GET", "/api/v1/namespaces/keys/secrets"))[0] == 200
        assert (await node("POST", CSR, renewal))[0] == 201
        server.kubectl("delete", "node", "e")
        assert_refused(await node("GET", "/api/v1/namespaces/keys/secrets"), "not registered")
        assert_refused(await node("POST", CSR, renewal), "not registered")


async def test_a_node_lists_the_copy_of_bgp_passwords_and_no_other_secret(server):
    copy = "secrets?fieldSelector=metadata.name%3Dmoorings-bgp-passwords,type%3Dmoorings.dev/bgp-passwords"
    server.apply({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "speaker"}})
    async with caller(server, "system:node:speaker", "system:nodes") as node:
        assert (await node("GET", f"/api/v1/namespaces/kube-system/{copy}"))[0] == 200
        for path in ("kube-system/secrets", "metallb-system/secrets", "metallb-system/secrets/tor", f"default/{copy}"):
            assert (await node("GET", f"/api/v1/namespaces/{path}"))[0] == 403
