"""None of the thirty annotations that public charts use most is ignored: each changes what the nodes are given, or is named in an Event."""

import pytest

from moorings_core.client.resources import SECRETS
from moorings_core.ports.gateway import NAMESPACE
from moorings_gateway import model
from moorings_gateway.controller.ownership import OWNER
from moorings_gateway.resources import INGRESSES

from .world import NGINX, ingress, rule, secret

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
EXTERNAL = {"auth-url": "http://a.default.svc/"}
SUPPORTED = {
    "proxy-body-size": ("50m", {}),
    "rewrite-target": ("/", {}),
    "secure-backends": ("true", {}),
    "backend-protocol": ("GRPC", {}),
    "ssl-redirect": ("false", {}),
    "proxy-read-timeout": ("1800", {}),
    "auth-url": (EXTERNAL["auth-url"], {}),
    "auth-signin": ("https://$host/start", EXTERNAL),
    "affinity": ("cookie", {}),
    "use-regex": ("true", {}),
    "proxy-send-timeout": ("300", {}),
    "auth-request-redirect": ("$escaped_request_uri", EXTERNAL),
    "session-cookie-name": ("route", {"affinity": "cookie"}),
    "enable-cors": ("true", {}),
    "force-ssl-redirect": ("true", {"ssl-redirect": "false"}),
    "auth-secret": ("users", {"auth-type": "basic"}),
    "cors-allow-methods": ("PUT", {"enable-cors": "true"}),
    "auth-response-headers": ("X-User", EXTERNAL),
    "auth-type": ("basic", {"auth-secret": "users"}),
}
"""A value, and the annotations that it goes with"""
UNSUPPORTED = {
    "service-upstream": "true",
    "proxy-buffering": "on",
    "auth-tls-secret": "default/ca",
    "auth-tls-verify-client": "on",
    "auth-tls-verify-depth": "3",
    "configuration-snippet": 'more_set_headers "a: b";\n',
    "proxy-connect-timeout": "900",
    "proxy-buffer-size": "128k",
    "session-cookie-hash": "sha1",
    "ssl-passthrough": "true",
    "add-base-url": "true",
}


async def fragment(world, name: str):
    secrets = (await world.api.client.list(SECRETS, NAMESPACE)).items
    return model.decode(next(each for each in secrets if each["metadata"]["annotations"][OWNER] == f"Ingress/default/{name}"))


async def test_the_supported_ones_change_the_rules(world):
    assert len(SUPPORTED | UNSUPPORTED) == 30
    await world.api.create(secret("users", {"auth": b"ann:{SHA}" + b"A" * 27 + b"="}))
    for name, (_, others) in SUPPORTED.items():
        await world.api.create(ingress(name, rule(f"{name}.test", ("Prefix", "/p", "a")), annotations=others, tls=[{"secretName": "x"}]))
    await world.settled()
    before = {name: await fragment(world, name) for name in SUPPORTED}
    for name, (value, _) in SUPPORTED.items():
        await world.api.client.patch(INGRESSES, name, "default", {"metadata": {"annotations": {NGINX + name: value}}})
    await world.settled()
    assert [name for name in SUPPORTED if await fragment(world, name) == before[name]] == []


async def test_the_others_are_named_in_an_event(world):
    await world.apply(ingress("others", annotations=UNSUPPORTED))
    message = await world.event("others", "UnsupportedAnnotation")
    assert [name for name in UNSUPPORTED if NGINX + name not in message] == []
    assert await world.who("http://others.test/") == 503, "it asks for client certificates"
