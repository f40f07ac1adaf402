"""Nodes get the passwords that BGPPeers name in Secrets, and nothing else of those or other Secrets."""

import asyncio
import base64

import pytest
from tests.support.bare_metal_cluster import configure

from moorings_cloud.metal.controller import MetalController
from moorings_cloud.metal.metallb.definitions import NAMESPACE, PEERS
from moorings_core.client.resources import EVENTS, SECRETS
from moorings_testing import until

BASIC_AUTH = "kubernetes.io/basic-auth"


@pytest.fixture
async def client(api):
    await api.create_namespace(NAMESPACE)
    controller = asyncio.create_task(MetalController(api.client, (), metallb=True).run())
    yield api.client
    controller.cancel()
    await asyncio.wait([controller])


async def add_secret(client, name, namespace=NAMESPACE, kind=BASIC_AUTH, password=b"tide"):
    data = {"username": "YW5u", "password": base64.b64encode(password).decode()}
    return await client.create(SECRETS, {"metadata": {"name": name, "namespace": namespace}, "type": kind, "data": data})


async def add_peer(client, name, namespace=NAMESPACE, **spec):
    reference = {"name": name, "namespace": namespace}
    await configure(client, PEERS, name, myASN=1, peerASN=2, peerAddress="192.0.2.1", passwordSecret=reference, **spec)


async def nodes_get(client, **passwords):
    async def matches():
        secrets = (await client.list(SECRETS, "kube-system")).items
        return passwords == {name: base64.b64decode(value) for secret in secrets for name, value in secret.get("data", {}).items()}

    await until(matches, f"nodes get {passwords}")


async def test_only_passwords_of_usable_peers_reach_nodes(client):
    for name in ("tor", "unused", "both"):
        await add_secret(client, name)
    await add_secret(client, "opaque", kind="Opaque")
    await add_secret(client, "elsewhere", "default")
    await add_secret(client, "empty", password=b"")
    await add_secret(client, "binary", password=b"\xff")
    await add_peer(client, "elsewhere", "default")
    await add_peer(client, "both", password="other")
    for name in ("opaque", "empty", "binary", "tor"):
        await add_peer(client, name)
    await nodes_get(client, tor=b"tide")

    async def others_are_reported():
        subjects = {event["involvedObject"]["name"] for event in (await client.list(EVENTS, NAMESPACE)).items}
        return subjects == {"elsewhere", "both", "opaque", "empty", "binary"}

    await until(others_are_reported)
    await client.patch(SECRETS, "tor", NAMESPACE, {"stringData": {"password": "ebb"}})
    await nodes_get(client, tor=b"ebb")
    await client.delete(SECRETS, "moorings-bgp-passwords", "kube-system")
    await nodes_get(client, tor=b"ebb")
    await client.delete(PEERS, "tor", NAMESPACE)
    await nodes_get(client)


async def test_a_users_secret_of_the_copys_name_is_not_overwritten(client, caplog):
    secret = await add_secret(client, "moorings-bgp-passwords", "kube-system", "Opaque")
    await add_secret(client, "tor")
    await add_peer(client, "tor")
    await until(lambda: "already exists" in caplog.text)
    assert await client.get(SECRETS, "moorings-bgp-passwords", "kube-system") == secret
