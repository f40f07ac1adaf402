"""Image credential provider plugins, as real programs."""

import asyncio
import json

import pytest

from moorings_core.client.resources import PODS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.kubelet import credential_providers
from moorings_core.kubernetes.kubelet.credential_providers import CredentialProviders
from moorings_core.ports.runtime import Credentials
from moorings_testing import pod

VERSION = "credentialprovider.kubelet.k8s.io/v1"
PROVIDER = {"name": "plugin", "apiVersion": VERSION, "matchImages": ["*.example"], "defaultCacheDuration": "1h30m"}


def answer(**fields):
    auth = {"*.example": {"username": "me", "password": "secret"}}
    return json.dumps({"apiVersion": VERSION, "kind": "CredentialProviderResponse", "cacheKeyType": "Registry", "auth": auth} | fields)


def providers(directory, script, encoding="utf-8", client=None, **fields):
    (directory / "plugin").write_text(f"#!/bin/sh\n{{ cat; echo; }} >> {directory}/requests\n{script}\n")
    (directory / "plugin").chmod(0o755)
    (directory / "config.yaml").write_text(json.dumps({"providers": [PROVIDER | fields]}), encoding=encoding)
    return CredentialProviders(directory / "config.yaml", directory, client)


@pytest.mark.parametrize(
    ("fields", "asked"),
    [
        ({"cacheKeyType": "Global"}, ["a.example/x"]),
        ({"cacheKeyType": "Registry"}, ["a.example/x", "b.example/x"]),
        ({"cacheKeyType": "Image"}, ["a.example/x", "a.example/y", "b.example/x"]),
        ({"cacheDuration": "0s"}, ["a.example/x", "a.example/x", "a.example/y", "b.example/x"]),
    ],
)
async def test_answers_are_cached_as_the_plugin_says(tmp_path, fields, asked):
    plugins = providers(tmp_path, f"echo '{answer(**fields)}'")
    for image in ("a.example/x:1", "a.example/x:2", "a.example/y", "b.example/x"):
        assert await plugins.credentials(image, {}) == ([Credentials("me", "secret")], [])
    assert await plugins.credentials("other.org/x", {}) == ([], [])
    requests = [json.loads(line) for line in (tmp_path / "requests").read_text().splitlines()]
    assert requests == [{"apiVersion": VERSION, "kind": "CredentialProviderRequest", "image": image} for image in asked]


async def test_pods_that_start_together_share_a_call_which_has_the_arguments_and_environment(tmp_path):
    given = {"args": ["a b"], "env": [{"name": "ANSWER", "value": answer()}]}
    plugins = providers(tmp_path, '[ "$1" = "a b" ] && echo "$ANSWER"', encoding="utf-16", **given)
    assert await asyncio.gather(*(plugins.credentials("a.example/x", {}) for _ in range(3))) == [([Credentials("me", "secret")], [])] * 3
    assert len((tmp_path / "requests").read_text().splitlines()) == 1


@pytest.mark.parametrize(
    ("script", "fields", "problem"),
    [
        ("echo no role >&2; exit 3", {}, "credential provider plugin: exit code 3: no role"),
        (f"echo '{answer(cacheKeyType='secret')}'", {}, "its output is not a CredentialProviderResponse"),
        ("exec head -c 2000000 /dev/zero", {}, "it printed more than 1048576 bytes"),
        ("", {"name": "absent"}, "absent is missing or not executable"),
        ("", {"name": "../sh"}, "does not match a file in imageCredentialProviderBinDir"),
        ("", {"defaultCacheDuration": "soon"}, "'soon' is not a duration"),
        ("", {"tokenAttributes": {"requireServiceAccount": True}}, "expected a field cacheType"),
    ],
)
async def test_a_failure_is_reported_without_the_plugin_s_answer(tmp_path, script, fields, problem):
    found, (reported,) = await providers(tmp_path, script, **fields).credentials("a.example/x", {})
    assert (found, problem in reported, "secret" in reported) == ([], True, False), reported


async def test_a_plugin_that_hangs_is_ended(tmp_path, monkeypatch):
    monkeypatch.setattr(credential_providers, "PLUGIN_SECONDS", 0.2)
    assert await providers(tmp_path, "exec sleep 60").credentials("a.example/x", {}) == (
        [],
        ["credential provider plugin: no answer after 0.2s"],
    )


class WithTokens:
    """The API in memory issues no tokens; e2e/lab/test_node_housekeeping has real ones."""

    def __init__(self, client):
        self.get = client.get

    async def create(self, resource, request, **_):
        token = f"{request['spec']['boundObjectRef']['name']}-for-{request['spec']['audiences'][0]}"
        return {"status": {"token": token, "expirationTimestamp": "2999-01-01T00:00:00Z"}}


def token_attributes(**fields):
    given = {"serviceAccountTokenAudience": "registry", "cacheType": "ServiceAccount", "requireServiceAccount": True}
    return given | {"requiredServiceAccountAnnotationKeys": ["role"], "optionalServiceAccountAnnotationKeys": ["zone"]} | fields


async def pods_of_accounts(api):
    """Two pods of the account a, one of b, one of an account without the required annotation."""
    for name, annotations in {"a": {"role": "1", "zone": "z", "private": "x"}, "b": {"role": "2"}, "c": {}}.items():
        await api.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": name, "namespace": "default", "annotations": annotations}})
    wanted = [pod(f"p{number}") for number in range(4)]
    for each, account in zip(wanted, "aabc", strict=True):
        each["spec"]["serviceAccountName"] = account
    return [await api.client.create(PODS, each) for each in wanted]


@pytest.mark.parametrize(("cache_type", "asked_for"), [("ServiceAccount", ["p0", "p2"]), ("Token", ["p0", "p1", "p2"])])
async def test_a_plugin_gets_the_pod_s_token_and_its_answer_serves_no_other_account(api, tmp_path, cache_type, asked_for):
    plugins = providers(
        tmp_path, f"echo '{answer()}'", client=WithTokens(api.client), tokenAttributes=token_attributes(cacheType=cache_type)
    )
    found = [await plugins.credentials("a.example/x", each) for each in await pods_of_accounts(api) for _ in range(2)]
    assert found == [([Credentials("me", "secret")], [])] * 6 + [([], [])] * 2
    requests = [json.loads(line) for line in (tmp_path / "requests").read_text().splitlines()]
    assert [requests[n]["serviceAccountAnnotations"] for n in (0, -1)] == [{"role": "1", "zone": "z"}, {"role": "2"}]
    assert [each["serviceAccountToken"] for each in requests] == [f"{name}-for-registry" for name in asked_for]


async def test_a_token_that_comes_back_as_the_password_is_not_shared_with_other_pods(api, tmp_path):
    echo = f"echo '{answer()}' | sed s/secret/p0-for-registry/"
    plugins = providers(tmp_path, echo, client=WithTokens(api.client), tokenAttributes=token_attributes())
    found, (problem,) = await plugins.credentials("a.example/x", (await pods_of_accounts(api))[0])
    assert (found, "set cacheType to Token" in problem) == ([], True)
