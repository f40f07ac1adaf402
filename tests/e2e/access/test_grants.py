"""`moorings access` on a real server, with kubectl as the colleague."""

import asyncio
import itertools
import json
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import jwt
import pytest
from click.testing import CliRunner

from moorings_core import cli
from moorings_core.client.admin_client import with_client
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import load
from moorings_core.clusters.access import grants
from moorings_core.clusters.access.objects import KEY, LABEL, NAMESPACE
from moorings_core.ports.errors import ServiceUnavailable
from tests.support.dry_runs import plan_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module", autouse=True)
def namespaces(server):
    for name in ("shop", "staging", "operators"):
        server.kubectl("create", "namespace", name)
    server.kubectl("create", "serviceaccount", "robot", "-n", "operators")
    server.kubectl("create", "clusterrolebinding", "robot", "--clusterrole=edit", "--serviceaccount=operators:robot")
    server.kubectl("create", "clusterrole", "secret-reader", "--verb=get", "--resource=secrets")
    server.wait_for("aggregated roles", lambda: "pods/log" in str(server.get("clusterrole", "admin")))


@pytest.fixture
def access(server, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(words, *, check=True):
        result = CliRunner().invoke(cli.group, f"access {words} --kubeconfig {server.data}/pki/admin.kubeconfig")
        assert not check or result.exit_code == 0, (result.output, result.exception)
        return result

    return run


def refusal(server, holder, words):
    return server.kubectl(*words.split(), config=Path(f"{holder}.kubeconfig"), check=False).stderr


def status_of(holder, namespace="shop"):
    return with_client(Path(f"{holder}.kubeconfig"), lambda client: client.raw("GET", f"/api/v1/namespaces/{namespace}/pods")).status


def objects_of(server, holder):
    return server.get("serviceaccounts,rolebindings,clusterrolebindings", "-A", "-l", f"{LABEL}={holder}")["items"]


def test_a_grant_is_limited_listed_and_revoked_at_once(server, access):
    file = Path(access("grant developer --role admin -n shop -n staging --ttl 2h").stdout.strip())
    assert file.stat().st_mode & 0o777 == 0o600
    assert "client-key" not in file.read_text()
    assert refusal(server, "developer", "create configmap own") == ""
    assert [status_of("developer", namespace) for namespace in ("shop", "staging", "default")] == [200, 200, 403]
    (entry,) = (entry for entry in json.loads(access("list -o json").stdout)["grants"] if entry["user"] == "developer")
    assert (entry["role"], entry["namespaces"], entry["state"]) == ("admin", ["shop", "staging"], "valid")
    assert "forbidden" in refusal(server, "developer", f"create token {entry['identity'].split(':')[-1]} -n {NAMESPACE}")
    assert plan_of(access("revoke developer --dry-run -o json").stdout)["steps"]
    assert status_of("developer") == 200
    access("revoke developer")
    assert status_of("developer") == 401
    assert objects_of(server, "developer") == []
    assert access("revoke developer", check=False).exception.exit_code == 4


def test_the_token_and_the_list_have_the_expiry(server, access):
    started = int(time.time())
    access("grant guest -n shop --ttl 10m")
    claims = jwt.decode(load("guest.kubeconfig").token, options={"verify_signature": False})
    assert started + 600 <= claims["exp"] <= time.time() + 600
    (grant,) = (grant for grant in with_client(server.data / "pki/admin.kubeconfig", grants.list_grants) if grant.holder == "guest")
    assert grant.state(datetime.now(UTC) + timedelta(minutes=10)) == "expired"


def test_a_second_grant_replaces_the_first(server, access):
    access("grant auditor -A --out first.kubeconfig")
    assert status_of("first", "kube-system") == 200
    access(f"grant auditor -n shop --server https://localhost:{server.port}")
    assert (status_of("first"), status_of("auditor"), status_of("auditor", "kube-system")) == (401, 200, 403)
    assert [item["kind"] for item in objects_of(server, "auditor")] == ["ServiceAccount", "RoleBinding"]


def test_a_renewal_names_both_rights_and_the_list_follows_the_bindings(server, access):
    server.kubectl("label", "namespace", "staging", "pod-security.kubernetes.io/enforce=privileged")
    assert "staging allows privileged pods" in access("grant writer --role edit -n staging").stderr
    output = access("grant writer -n shop -n staging").stderr
    assert "access of writer: edit in staging" in output
    assert "writer has view in shop, staging" in output
    server.kubectl("delete", "rolebinding", "-n", "staging", "-l", f"{LABEL}=writer")
    assert ["writer", "view", "shop"] in [line.split()[:3] for line in access("list").stdout.splitlines()]


def test_a_grant_whose_key_is_no_longer_trusted_has_ended(server, access):
    access("grant former -n shop")
    account, _ = objects_of(server, "former")
    assert f'"{account["metadata"]["annotations"][KEY]}"' in server.kubectl("get", "--raw", "/openid/v1/jwks").stdout
    server.kubectl("annotate", "serviceaccount", "-n", NAMESPACE, "-l", f"{LABEL}=former", "--overwrite", f"{KEY}=retired")
    assert [line.split()[0] for line in access("list").stdout.splitlines() if line.endswith("ended")] == ["former"]


def cut_off(monkeypatch, requests):
    counter = itertools.count()
    send = HttpClient._call

    async def call(*arguments, **options):
        if next(counter) >= requests:
            raise ServiceUnavailable("cut off")
        return await send(*arguments, **options)

    monkeypatch.setattr(HttpClient, "_call", call)


@pytest.mark.parametrize(("words", "remaining"), [("grant tester -n shop", 2), ("revoke tester", 0)])
def test_a_command_that_is_cut_off_at_any_request_can_be_repeated(server, access, words, remaining):
    for requests in itertools.count():
        access("grant tester -n shop")
        with pytest.MonkeyPatch.context() as monkeypatch:
            cut_off(monkeypatch, requests)
            if access(words, check=False).exit_code == 0:
                break
        if remaining:
            assert status_of("tester") == 200
        access(words)
        assert len(objects_of(server, "tester")) == remaining
    assert requests >= 5


def test_what_others_own_is_neither_deleted_nor_overwritten(server, access):
    access("grant intern -n shop")
    server.kubectl("create", "rolebinding", "team", "-n", "shop", "--clusterrole=view", "--group=team")
    server.kubectl("label", "rolebinding", "team", "-n", "shop", f"{LABEL}=intern")
    assert "shop/team stays" in access("revoke intern").stderr
    assert [item["metadata"]["name"] for item in objects_of(server, "intern")] == ["team"]
    assert "choose another file" in str(access("grant other -n shop --out intern.kubeconfig", check=False).exception)
    server.kubectl("label", "namespace", NAMESPACE, f"{LABEL}-")
    result = access("grant other -n shop", check=False)
    server.kubectl("label", "namespace", NAMESPACE, f"{LABEL}=")
    assert "was not created by this command" in str(result.exception)


def test_rights_of_all_service_accounts_count(server, access):
    server.kubectl("create", "clusterrolebinding", "all", "--clusterrole=edit", "--group=system:serviceaccounts")
    result = access("grant refused -n shop", check=False)
    server.kubectl("delete", "clusterrolebinding", "all")
    assert "would not expire" in str(result.exception)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("--role edit -A", "extend the access"),
        ("--role secret-reader -A", "extend the access"),
        (f"--role edit -n {NAMESPACE}", "extend the access"),
        ("--role edit -n shop -n kube-system", "extend the access"),
        ("--role edit -n operators", "operators/robot"),
        ("--role cluster-admin -n shop", "Pod Security"),
        ("-n shop --out absent/file", "not a directory"),
        ("--role absent -n shop", "no ClusterRole absent"),
        ("-n absent", "no namespace absent"),
        ("-n '*'", "lower-case letters"),
        ("", "either -n"),
        ("-n shop --ttl 366d", "from 10m to 365d"),
        ("-n shop --server http://localhost", "https://HOST"),
    ],
)
def test_a_refused_grant_creates_nothing(access, words, message):
    result = access(f"grant refused {words}", check=False)
    assert message in f"{result.stderr}{result.exception}"
    assert "refused" not in access("list").stdout
    assert not Path("refused.kubeconfig").exists()


def test_a_watch_delivers_nothing_after_the_revocation_and_ends(server, access):
    access("grant watcher --role edit -n shop")

    async def watch(client):
        async with client.stream("GET", "/api/v1/namespaces/shop/secrets", {"watch": "true"}) as response:
            await asyncio.to_thread(server.kubectl, "create", "secret", "generic", "before", "-n", "shop")
            await asyncio.to_thread(access, "revoke watcher")
            await asyncio.to_thread(server.kubectl, "create", "secret", "generic", "after", "-n", "shop")
            return await asyncio.wait_for(response.read(), 30)

    events = with_client(Path("watcher.kubeconfig"), watch).splitlines()
    assert [json.loads(event)["object"]["metadata"]["name"] for event in events] == ["before"]


@pytest.mark.parametrize("impersonation", [{}, {"Impersonate-User": "bound"}])
def test_an_idle_watch_ends_with_its_binding(server, impersonation):
    server.kubectl("create", "rolebinding", "bound", "-n", "shop", "--clusterrole=view", "--user=bound")
    server.kubectl("create", "clusterrole", "actor", "--verb=impersonate", "--resource=users")
    server.kubectl("create", "clusterrolebinding", "actor", "--clusterrole=actor", "--user=actor")

    async def watch(client):
        async with client.stream("GET", "/api/v1/namespaces/shop/pods", {"watch": "true"}, headers=impersonation) as response:
            await asyncio.to_thread(
                server.kubectl, "delete", "clusterrolebinding/actor" if impersonation else "rolebinding/bound", "-n", "shop"
            )
            return await asyncio.wait_for(response.read(), 30)

    try:
        assert with_client(server.with_certificate("actor" if impersonation else "bound"), watch) == b""
    finally:
        server.kubectl("delete", "rolebinding/bound", "clusterrole/actor", "clusterrolebinding/actor", "-n", "shop", "--ignore-not-found")


def test_an_account_that_reads_all_secrets_is_found_through_another_namespace(server, access):
    for name in ("edge", "deployers"):
        server.kubectl("create", "namespace", name)
    server.kubectl("create", "clusterrolebinding", "ingress", "--clusterrole=secret-reader", "--serviceaccount=edge:ingress")
    server.kubectl("create", "rolebinding", "ci", "-n", "edge", "--clusterrole=edit", "--serviceaccount=deployers:ci")
    assert "edge/ingress may get secrets in all namespaces" in str(access("grant refused --role edit -n edge", check=False).exception)
    refusal = str(access("grant refused --role edit -n deployers", check=False).exception)
    assert "deployers/ci may get secrets in edge, and the account edge/ingress" in refusal
    access("grant reader -n edge")
