"""Secrets that ask for the token of an account: filled, mended, and gone with their account; on a real API in memory."""

import base64

import pytest

from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.client.resources import SECRETS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.api.access.service_account_tokens import AUTO_GENERATED_WARNING, ServiceAccountTokens, TokenRejected
from moorings_core.kubernetes.api.legacy_token_tracking import TokenLastUsed
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.kubernetes.controllers.token_secrets import NAME, TYPE, UID, TokensController
from moorings_core.ports.errors import Conflict
from moorings_core.ports.objects import Key
from moorings_testing import until

API = "https://api.example.org"
KEY = Key("d", "s")


@pytest.fixture
def signer(tmp_path):
    return TokenSigner.load_or_create(tmp_path / "sa.key", API)


def secret(account="default", **more):
    return {"metadata": {"name": "s", "namespace": "d", "annotations": {NAME: account}, **more}, "type": TYPE}


def found(api, key=KEY):
    stored = api.core.cache.collection("", "secrets").get(key)
    return stored.object if stored is not None else None


def token_of(api):
    return base64.b64decode(((found(api) or {}).get("data") or {}).get("token", "")).decode()


async def test_a_token_secret_gets_a_token_that_authenticates_as_its_account(api, signer):
    async with api.running(TokensController(signer.sign, "PEM")):
        await api.client.create(SECRETS, secret())
        await until(lambda: token_of(api))
        kept, account = found(api), await api.client.get(SERVICE_ACCOUNTS, "default", "d")
        assert {k: base64.b64decode(v).decode() for k, v in kept["data"].items() if k != "token"} == {"ca.crt": "PEM", "namespace": "d"}
        assert kept["metadata"]["annotations"] == {NAME: "default", UID: account["metadata"]["uid"]}
        user, audiences = ServiceAccountTokens(api.core.cache, signer, [API]).check(token_of(api), [API, "other"])
        assert (user.name, user.uid, audiences) == ("system:serviceaccount:d:default", account["metadata"]["uid"], (API,))


async def test_a_token_is_good_as_long_as_its_secret_holds_it(api, signer):
    async with api.running(TokensController(signer.sign, "")):
        await api.client.create(SECRETS, secret())
        await until(lambda: token_of(api))
        accounts, token = ServiceAccountTokens(api.core.cache, signer, [API]), token_of(api)
        with pytest.raises(TokenRejected, match="is invalid for the target audiences"):
            accounts.check(token, ["other"])
        await api.client.patch(SECRETS, "s", "d", {"data": {"token": None}})
        await until(lambda: token_of(api) not in ("", token))  # it gets another one
        with pytest.raises(TokenRejected, match="does not match server's copy"):
            accounts.check(token, [API])
        token = token_of(api)
        await api.client.patch(SECRETS, "s", "d", {"metadata": {"labels": {"kubernetes.io/legacy-token-invalid-since": "2026-01-01"}}})
        with pytest.raises(TokenRejected, match="has been marked invalid"):
            accounts.check(token, [API])
        await api.client.delete(SECRETS, "s", "d")
        with pytest.raises(TokenRejected, match="has been invalidated"):
            accounts.check(token, [API])


async def test_a_token_secret_is_deleted_with_its_account(api, signer):
    async with api.running(TokensController(signer.sign, "")):
        await api.client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "robot", "namespace": "d"}})
        await api.client.create(SECRETS, secret("robot"))
        await until(lambda: token_of(api))
        token = token_of(api)
        await api.client.delete(SERVICE_ACCOUNTS, "robot", "d")
        await until(lambda: found(api) is None)
        with pytest.raises(TokenRejected):
            ServiceAccountTokens(api.core.cache, signer, [API]).check(token, [API])


@pytest.mark.parametrize("annotations", [{NAME: "none"}, {NAME: "default", UID: "another"}])
async def test_a_token_secret_of_a_missing_account_is_deleted(api, signer, annotations):
    async with api.running(TokensController(signer.sign, "")):
        made = await api.client.create(SECRETS, secret(annotations=annotations))
        await until(lambda: found(api) is None)
        assert "data" not in made


async def test_other_secrets_are_not_touched_and_accounts_drop_deleted_ones(api, signer):
    async with api.running(TokensController(signer.sign, "")):
        metadata = {"name": "o", "namespace": "d", "annotations": {NAME: "none"}}
        await api.client.create(SECRETS, {"metadata": metadata, "data": {"a": "YQ=="}})
        await api.client.patch(SERVICE_ACCOUNTS, "default", "d", {"secrets": [{"name": "s"}, {"name": "o"}]})
        await api.client.create(SECRETS, secret())
        await until(lambda: token_of(api))
        await api.client.delete(SECRETS, "s", "d")
        accounts = api.core.cache.collection("", "serviceaccounts")
        await until(lambda: accounts.get(Key("d", "default")).object["secrets"] == [{"name": "o"}])
        assert found(api, Key("d", "o"))["data"] == {"a": "YQ=="}


async def test_the_day_of_last_use_is_recorded_in_the_token_secret(api, signer):
    async with api.running(TokensController(signer.sign, "")):
        await api.client.create(SECRETS, secret())
        await until(lambda: token_of(api))
        accounts, noted = ServiceAccountTokens(api.core.cache, signer, [API]), TokenLastUsed(api.core.writer, api.core.kind(SECRETS))
        accounts.on_legacy_token_use = noted.note
        accounts.check(token_of(api), [API])
        await until(lambda: "kubernetes.io/legacy-token-last-used" in (found(api)["metadata"].get("labels") or {}))
        version = found(api)["metadata"]["resourceVersion"]
        accounts.check(token_of(api), [API])
        await noted.close()
        assert found(api)["metadata"]["resourceVersion"] == version


async def test_use_of_a_legacy_token_returns_a_warning_and_is_audited(api, signer):
    async with api.running(TokensController(signer.sign, "")):
        await api.client.create(SECRETS, secret())
        await until(lambda: token_of(api))
        accounts, context = ServiceAccountTokens(api.core.cache, signer, [API]), Context()
        accounts.check(token_of(api), [API], context)
        assert (context.warnings, context.annotations) == ([], {"authentication.k8s.io/legacy-token-manual-secret": "s"})
        await api.client.patch(SERVICE_ACCOUNTS, "default", "d", {"secrets": [{"name": "s"}]})
        context = Context()
        accounts.check(token_of(api), [API], context)
        assert context.warnings == [AUTO_GENERATED_WARNING]
        assert context.annotations == {"authentication.k8s.io/legacy-token-autogenerated-secret": "s"}
        await api.client.patch(SECRETS, "s", "d", {"metadata": {"labels": {"kubernetes.io/legacy-token-invalid-since": "2026-01-01"}}})
        context = Context()
        with pytest.raises(TokenRejected):
            accounts.check(token_of(api), [API], context)
        assert (context.warnings, context.annotations) == ([], {"authentication.k8s.io/legacy-token-invalidated": "s/d"})


async def test_a_deletion_can_require_a_resource_version(api):
    made = await api.client.create(SECRETS, {"metadata": {"name": "o", "namespace": "d"}})
    seen = made["metadata"]["resourceVersion"]
    await api.client.patch(SECRETS, "o", "d", {"metadata": {"labels": {"a": "b"}}})
    with pytest.raises(Conflict):
        await api.client.delete(SECRETS, "o", "d", version=seen)
    await api.client.delete(SECRETS, "o", "d", version=found(api, Key("d", "o"))["metadata"]["resourceVersion"])
    assert found(api, Key("d", "o")) is None
