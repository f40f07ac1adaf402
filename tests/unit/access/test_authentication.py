"""Authentication: precedence of credentials, and where a token can be sent."""

from __future__ import annotations

import base64

import pytest

from moorings_core.base.http.message import Request
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.kubernetes.api.access.service_account_tokens import ServiceAccountTokens
from moorings_core.kubernetes.api.authentication import Authenticator
from moorings_core.kubernetes.api.requests.context import ANONYMOUS, User
from moorings_core.ports.errors import Unauthorized

from .world import World

ANN = User("ann", ("dev", "system:authenticated"))
PEER = {"commonName": ("bob",), "organizationName": ("ops", "dev")}
BOB = User("bob", ("ops", "dev", "system:authenticated"))


@pytest.fixture
def who(tmp_path):
    cache = World().cache
    accounts = ServiceAccountTokens(cache, TokenSigner.load_or_create(tmp_path / "sa.key", "https://x"), ["https://x"])
    authenticator = Authenticator(cache, accounts, {"secret": ANN})

    async def who(peer=(), **headers):
        found = {name.replace("_", "-"): value for name, value in headers.items()}
        return await authenticator.user(Request("GET", "/", found, b"", dict(peer)))

    return who


async def test_certificates_precede_tokens_and_no_credentials_mean_anonymous(who):
    assert await who() is ANONYMOUS
    assert await who(authorization="Bearer secret") == ANN
    assert await who(authorization="bearer  secret ") == ANN
    assert await who(PEER) == BOB
    assert await who(PEER, authorization="Bearer secret") == BOB
    assert await who(PEER, authorization="Bearer wrong") == BOB
    assert await who(authorization="Basic c2VjcmV0") is ANONYMOUS


@pytest.mark.parametrize("token", ["wrong", "a.b.c", "abcdef.0123456789abcdef"])
async def test_an_invalid_token_is_refused(who, token):
    with pytest.raises(Unauthorized):
        await who(authorization=f"Bearer {token}")


async def test_websocket_subprotocol_tokens_are_accepted_and_not_forwarded(tmp_path):
    cache = World().cache
    accounts = ServiceAccountTokens(cache, TokenSigner.load_or_create(tmp_path / "sa.key", "https://x"), ["https://x"])
    authenticator = Authenticator(cache, accounts, {"secret": ANN})
    encoded = base64.urlsafe_b64encode(b"secret").decode().rstrip("=")
    offered = f"v5.channel.k8s.io, base64url.bearer.authorization.k8s.io.{encoded}"
    request = Request("GET", "/", {"upgrade": "websocket", "sec-websocket-protocol": offered}, b"", {})
    assert await authenticator.user(request) == ANN
    assert request.headers["sec-websocket-protocol"] == "v5.channel.k8s.io"
    plain = Request("GET", "/", {"sec-websocket-protocol": offered}, b"", {})
    assert await authenticator.user(plain) is ANONYMOUS
    alone = {"upgrade": "websocket", "sec-websocket-protocol": offered.partition(", ")[2]}
    assert await authenticator.user(Request("GET", "/", alone, b"", {})) is ANONYMOUS
