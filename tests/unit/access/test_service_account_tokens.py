"""Service account tokens: valid as long as their bound objects exist, for their audiences only."""

from __future__ import annotations

import datetime
import time
from contextlib import suppress

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.kubernetes.api.access.service_account_tokens import (
    EXTENDED_FROM,
    EXTENDED_TO,
    LEGACY,
    STALE,
    VALID,
    ServiceAccountTokens,
    TokenRejected,
)
from moorings_core.kubernetes.api.requests.context import Context

from .world import World, obj

API = "https://api.example.org"
ACCOUNT = obj("ServiceAccount", "robot", "x")
POD = obj("Pod", "p", "x", spec={"serviceAccountName": "robot", "nodeName": "n"})
SECRET, NODE = obj("Secret", "s", "x"), obj("Node", "n")
BOUND = {"pod": POD, "secret": SECRET, "node": NODE}


@pytest.fixture
def world():
    made = World()
    made.put(ACCOUNT, POD, SECRET, NODE)
    return made


@pytest.fixture
def accounts(world, tmp_path):
    return ServiceAccountTokens(world.cache, TokenSigner.load_or_create(tmp_path / "sa.key", API), [API])


def again(thing, **metadata):
    return {**thing, "metadata": {**thing["metadata"], **metadata}}


def test_a_token_identifies_account_pod_node_and_credential(accounts):
    token = accounts.token(ACCOUNT, {"pod": POD, "node": NODE}, [API], 3600)
    user, audiences = accounts.check(token, [API, "other"])
    assert (user.name, user.uid, audiences) == ("system:serviceaccount:x:robot", "uid-robot", (API,))
    assert user.groups == ("system:serviceaccounts", "system:serviceaccounts:x", "system:authenticated")
    shown = {key.removeprefix("authentication.kubernetes.io/"): value for key, value in user.extra.items()}
    identity = jwt.decode(token, options={"verify_signature": False})["jti"]
    assert shown.pop("credential-id") == (f"JTI={identity}",)
    assert shown == {"pod-name": ("p",), "pod-uid": ("uid-p",), "node-name": ("n",), "node-uid": ("uid-n",)}


@pytest.mark.parametrize("kind", BOUND)
@pytest.mark.security(6)
def test_a_token_is_invalid_once_its_bound_object_is_gone(world, accounts, kind):
    thing = BOUND[kind]
    token = accounts.token(ACCOUNT, {kind: thing}, [API], 3600)
    now = datetime.datetime.now(datetime.UTC)
    for seconds, good in ((10, True), (90, False)):
        going = (now - datetime.timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%SZ")
        world.put(again(thing, deletionTimestamp=going))
        assert is_good(accounts, token) is good
    world.put(again(thing, uid="another"))
    assert not is_good(accounts, token)
    world.put(thing)
    assert is_good(accounts, token)
    world.remove(thing)
    assert why_not(accounts, token) == "service account token has been invalidated"


@pytest.mark.security(6)
def test_a_token_is_invalid_once_its_account_is_gone(world, accounts):
    token = accounts.token(ACCOUNT, {}, [API], 3600)
    world.put(again(ACCOUNT, uid="another"))
    assert why_not(accounts, token) == "service account UID (another) does not match claim (uid-robot)"
    world.remove(ACCOUNT)
    assert why_not(accounts, token) == 'serviceaccounts "robot" not found'


def test_a_pod_s_token_stays_valid_without_its_node_object(world, accounts):
    token = accounts.token(ACCOUNT, {"pod": POD, "node": NODE}, [API], 3600)
    world.remove(NODE)
    assert is_good(accounts, token)


def test_a_cached_token_still_expires(accounts, monkeypatch):
    token = accounts.token(ACCOUNT, {}, [API], 3600)
    assert is_good(accounts, token)
    later = time.time() + 3600 + 61
    monkeypatch.setattr("moorings_core.kubernetes.api.access.service_account_tokens.time.time", lambda: later)
    assert why_not(accounts, token) == "service account token has expired"


@pytest.mark.security(6)
def test_an_expired_token_is_rejected(accounts):
    assert why_not(accounts, accounts.token(ACCOUNT, {}, [API], -100)) == "service account token has expired"


@pytest.mark.security(6)
def test_a_token_for_another_audience_is_rejected(accounts):
    token = accounts.token(ACCOUNT, {}, ["vault"], 3600)
    assert "token audiences" in why_not(accounts, token)
    assert accounts.check(token, ["vault"])[1] == ("vault",)


@pytest.mark.security(6)
def test_a_token_signed_by_another_key_is_not_recognized(accounts, world, tmp_path):
    other = ServiceAccountTokens(world.cache, TokenSigner.load_or_create(tmp_path / "other.key", API), [API])
    assert accounts.check(other.token(ACCOUNT, {}, [API], 3600), [API]) is None


def test_pod_tokens_are_valid_for_a_year_as_upstream_s(accounts):
    token = accounts.token(ACCOUNT, {"pod": POD}, [API], EXTENDED_FROM)
    claims = jwt.decode(token, options={"verify_signature": False})
    assert claims["exp"] - claims["iat"] == EXTENDED_TO
    assert claims["kubernetes.io"]["warnafter"] - claims["iat"] == EXTENDED_FROM
    plain = jwt.decode(accounts.token(ACCOUNT, {"pod": POD}, ["vault"], EXTENDED_FROM), options={"verify_signature": False})
    assert plain["exp"] - plain["iat"] == EXTENDED_FROM


def test_token_uses_are_counted_as_valid_or_stale(accounts, monkeypatch):
    token, context = accounts.token(ACCOUNT, {"pod": POD}, [API], EXTENDED_FROM), Context()
    assert accounts.check(token, [API], context) is not None and context.annotations == {}
    later = time.time() + EXTENDED_FROM + 10
    monkeypatch.setattr("moorings_core.kubernetes.api.access.service_account_tokens.time.time", lambda: later)
    assert accounts.check(token, [API], context) is not None
    assert accounts.uses.counts == {VALID: 1, STALE: 1, LEGACY: 0}
    assert "seconds after warning threshold: " in context.annotations["authentication.k8s.io/stale-token"]


def is_good(accounts, token):
    try:
        return accounts.check(token, [API]) is not None
    except TokenRejected:
        return False


def why_not(accounts, token):
    with pytest.raises(TokenRejected) as caught:
        accounts.check(token, [API])
    return str(caught.value)


@pytest.mark.parametrize(("ahead", "good"), [(50, True), (120, False)])
@pytest.mark.security(6)
def test_tokens_tolerate_a_minute_of_clock_skew(accounts, monkeypatch, ahead, good):
    then = time.time() + ahead
    with monkeypatch.context() as there:
        there.setattr(time, "time", lambda: then)
        token = accounts.token(ACCOUNT, {}, [API], 3600)
    found = accounts.check(token, [API])
    assert (found is not None) is good


@pytest.mark.security(6)
@pytest.mark.parametrize("kid", ["own", "", "other", "../sa.key"])
@pytest.mark.parametrize("algorithm", ["none", "HS256", "ES256"])
def test_a_forged_token_is_not_accepted_whatever_its_header_names(accounts, algorithm, kid):
    real = accounts.token(ACCOUNT, {}, [API], 3600)
    own = jwt.get_unverified_header(real)["kid"]
    stranger = ec.generate_private_key(ec.SECP256R1())
    key = {"none": None, "HS256": jwt.Key.load(own, "HS256"), "ES256": jwt.Key.load(stranger, "ES256")}[algorithm]
    forged = jwt.encode(jwt.decode(real, options={"verify_signature": False}), key, algorithm, {"kid": own if kid == "own" else kid})
    assert accounts.check(real, [API])
    with suppress(TokenRejected):
        assert accounts.check(forged, [API]) is None
