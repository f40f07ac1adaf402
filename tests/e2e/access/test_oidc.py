"""Users of an OpenID Connect issuer: a real HTTPS issuer on loopback, the unmodified kubectl with its tokens."""

from __future__ import annotations

import asyncio
import json
import threading
import time

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import rsa

from moorings_core.base import patience
from moorings_core.kubernetes.api.access import oidc
from moorings_core.kubernetes.api.access.service_account_tokens import TokenRejected
from moorings_core.ports.cluster import OidcConfig

from .issuer import Issuer


@pytest.fixture
def issuer(tmp_path):
    made = Issuer(tmp_path)
    yield made
    made.close()


def config(trusted, /, **fields):
    base = {"issuer": trusted.url, "clientID": "cluster", "caFile": str(trusted.authority), "usernameClaim": "email"}
    return [{**base, "groupsClaim": "groups", "groupsPrefix": "oidc:", **fields}]


def whoami(server, token):
    done = server.kubectl("auth", "whoami", "-o", "json", config=server.with_token(token), check=False)
    return done.stdout or done.stderr


def test_only_valid_tokens_of_the_issuer_authenticate(own_server, issuer):
    own_server.start(oidc=config(issuer, requiredClaims={"team": "ops"}))
    claims = {"email": "ann@example.org", "email_verified": True, "groups": ["dev"], "team": "ops"}
    user = json.loads(whoami(own_server, issuer.token(**claims)))["status"]["userInfo"]
    assert user == {"username": "ann@example.org", "groups": ["oidc:dev", "system:authenticated"]}
    stranger = jwt.Key.load(rsa.generate_private_key(65537, 2048), "RS256")
    own = jwt.Key.load(issuer._key, "RS256")
    now = int(time.time())
    for what, token in {
        "signed by somebody else": jwt.encode({"iss": issuer.url, "aud": "cluster", "exp": now + 60, **claims}, stranger, "RS256"),
        "signed by nobody": jwt.encode({"iss": issuer.url, "aud": "cluster", "exp": now + 60, **claims}, None, "none"),
        "for another client": issuer.token(**claims, aud="other"),
        "expired": issuer.token(**claims, exp=now - 60),
        "of another issuer": issuer.token(**claims, iss="https://elsewhere.example.org"),
        "with an address that nobody checked": issuer.token(**{**claims, "email_verified": False}),
        "without its user": issuer.token(groups=["dev"], team="ops"),
        "without a claim that is required": issuer.token(**{**claims, "team": "dev"}),
        "without an end": jwt.encode({"iss": issuer.url, "aud": "cluster", **claims}, own, "RS256", {"kid": issuer._id}),
    }.items():
        assert "Unauthorized" in whoami(own_server, token), what


def test_clock_skew_and_keys_without_kid_are_tolerated(own_server, issuer):
    issuer.names_keys = False
    own_server.start(oidc=config(issuer, usernameClaim="sub"))
    now = int(time.time())
    assert f"{issuer.url}#7" in whoami(own_server, issuer.token(iat=now + 300, nbf=now + 30))
    assert "Unauthorized" in whoami(own_server, issuer.token(nbf=now + 300))
    assert "Unauthorized" in whoami(own_server, issuer.token(exp=now - 5))
    issuer.turn_key()
    own_server.wait_for("the new key is known", lambda: f"{issuer.url}#8" in whoami(own_server, issuer.token(sub="8")))


def test_rotated_keys_are_fetched_again(own_server, issuer):
    own_server.start(oidc=config(issuer, usernameClaim="sub"))
    assert f"{issuer.url}#7" in whoami(own_server, issuer.token())
    issuer.turn_key()
    own_server.wait_for("the new key is known", lambda: f"{issuer.url}#8" in whoami(own_server, issuer.token(sub="8")))
    for _ in range(3):
        assert f"{issuer.url}#8" in whoami(own_server, issuer.token(sub="8"))
    assert issuer.asked.count("/keys") == 2


def test_an_unavailable_issuer_does_not_affect_other_users(own_server, issuer):
    token = issuer.token(email="ann@example.org")
    issuer.close()
    own_server.start(oidc=config(issuer, usernamePrefix="x:"))
    assert "Unauthorized" in whoami(own_server, token)
    assert own_server.kubectl("auth", "can-i", "get", "pods").stdout == "yes\n"


def test_an_invalid_issuer_configuration_is_reported_with_its_line(own_server, issuer):
    for fields, words in (
        ({"issuer": "http://plain.example.org"}, "server.oidc[0].issuer: expected a URL such as https://"),
        ({"signingAlgorithms": ["none"]}, "server.oidc[0].signingAlgorithms[0]: expected one of RS256"),
        ({"clientId": "x"}, "server.oidc[0].clientId: no such field; did you mean 'clientID'?"),
        ({"caFile": "/no/such/file"}, "server.oidc: the authority of https://"),
    ):
        own_server.launch(oidc=config(issuer, **fields))
        assert own_server.ended() == 2
        assert words in own_server.log
    own_server.launch(oidc=[{"issuer": issuer.url}])
    assert own_server.ended() == 2
    assert "cluster.yaml:3: server.oidc[0]: expected a field clientID" in own_server.log


async def test_a_token_in_use_ends_when_its_key_is_withdrawn(issuer, no_caching):
    verifier = oidc.OidcIssuer(OidcConfig(issuer.url, "cluster", ca_file=str(issuer.authority)))
    token = issuer.token()
    assert (await verifier.user(token)).name == f"{issuer.url}#7"
    issuer.turn_key()
    with pytest.raises(TokenRejected, match="signature"):
        await verifier.user(token)


def verifier_of(issuer):
    return oidc.OidcIssuer(OidcConfig(issuer.url, "cluster", ca_file=str(issuer.authority)))


@pytest.mark.parametrize("redirected", [False, True])
async def test_keys_are_fetched_only_over_https(issuer, redirected):
    issuer.redirects["/keys"] = "/moved"
    assert (await verifier_of(issuer).user(issuer.token())).name == f"{issuer.url}#7"
    plain = issuer.jwks_uri.replace("https:", "http:")
    if redirected:
        issuer.redirects["/keys"] = plain
    else:
        issuer.jwks_uri = plain
    with pytest.raises(TokenRejected, match="https:// is expected"):
        await verifier_of(issuer).user(issuer.token())


async def test_known_keys_are_used_while_another_request_waits_for_the_issuer(issuer, monkeypatch):
    monkeypatch.setattr(oidc, "KEYS_SECONDS", 0)
    verifier = verifier_of(issuer)
    await verifier.user(issuer.token())
    asked = threading.Event()
    may_answer = threading.Event()
    issuer.before_answer = lambda: (asked.set(), may_answer.wait())
    fetching = asyncio.create_task(verifier.user(issuer.token(sub="8")))
    try:
        assert await asyncio.to_thread(asked.wait, 5)
        assert (await patience.wait_for(verifier.user(issuer.token(sub="9")), 5)).name == f"{issuer.url}#9"
    finally:
        may_answer.set()
        await fetching


def answer_with(document):
    return b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(document).encode()


@pytest.fixture
def no_caching(monkeypatch):
    monkeypatch.setattr(oidc, "KEYS_SECONDS", 0)
    monkeypatch.setattr(oidc, "TOKEN_SECONDS", 0)


@pytest.mark.parametrize("keys", [[], [{"kty": "unknown"}]])
async def test_the_last_key_can_be_withdrawn(issuer, no_caching, keys):
    verifier = verifier_of(issuer)
    await verifier.user(issuer.token())
    issuer.raw_answers["/keys"] = answer_with({"keys": keys})
    with pytest.raises(TokenRejected, match="signature"):
        await verifier.user(issuer.token())
    issuer.raw_answers.clear()
    assert (await verifier.user(issuer.token())).name == f"{issuer.url}#7"


@pytest.mark.parametrize("fault", ["status line", "cut chunk", "deep nesting", "no key set", "no jwks_uri"])
async def test_a_broken_answer_of_the_issuer_leaves_the_known_keys(issuer, no_caching, fault):
    verifier = verifier_of(issuer)
    await verifier.user(issuer.token())
    issuer.raw_answers = {
        "status line": {"/keys": b"hello\r\n"},
        "cut chunk": {"/keys": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nff\r\n{"},
        "deep nesting": {"/keys": b"HTTP/1.0 200 OK\r\n\r\n" + b"[" * 500_000},
        "no key set": {"/keys": answer_with({"error": "try later"})},
        "no jwks_uri": {oidc.DISCOVERY: answer_with({"issuer": issuer.url, "jwks_uri": None})},
    }[fault]
    assert (await verifier.user(issuer.token())).name == f"{issuer.url}#7"
    with pytest.raises(TokenRejected, match="are not known"):
        await verifier_of(issuer).user(issuer.token())
