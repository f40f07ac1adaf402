"""`moorings server` by HTTP/2: the same authentication, authorization and audit as by HTTP/1.1."""

import asyncio
import json
import subprocess
from contextlib import aclosing, suppress

import pytest

from moorings_core.base import patience
from moorings_core.client import kubeconfig
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS, SECRETS
from moorings_core.ports.errors import Forbidden
from tests.support.json_lines import written_records


def curl(*words):
    """Return the body, and the version of HTTP with the status."""
    command = ["curl", "-s", "--noproxy", "*", "-w", "|%{http_version} %{http_code}", *words]
    return subprocess.run(command, capture_output=True, text=True, timeout=30, check=False).stdout.rpartition("|")[::2]


def test_curl_stays_with_http1(server):
    assert curl("--http2", "--cacert", server.data / "pki/ca.crt", f"{server.url}/readyz") == ("ok", "1.1 200")


async def test_curl_is_served_where_only_http2_is_offered(server):
    """Debian 12's curl always offers HTTP/1.1 too, so a relay makes the handshake."""
    context = kubeconfig.tls_context(kubeconfig.load(server.data / "pki/admin.kubeconfig"), "h2")

    async def copy(reader, writer):
        with suppress(ConnectionError):  # curl resets a connection with data that it has not read
            while data := await reader.read(65536):
                writer.write(data)
        writer.transport.abort()

    async def relay(reader, writer):
        from_server, to_server = await asyncio.open_connection(server.address, server.port, ssl=context)
        await asyncio.gather(copy(reader, to_server), copy(from_server, writer))

    async with (
        asyncio.TaskGroup() as relays,
        await asyncio.start_server(lambda *streams: relays.create_task(relay(*streams)), "127.0.0.1", 0) as front,
    ):
        url = f"http://127.0.0.1:{front.sockets[0].getsockname()[1]}"
        body, status = await asyncio.to_thread(curl, "--http2-prior-knowledge", f"{url}/apis/rbac.authorization.k8s.io/v1/clusterroles")
        assert (json.loads(body)["kind"], status) == ("ClusterRoleList", "2 200")
        assert (await asyncio.to_thread(curl, "--http2-prior-knowledge", "--head", f"{url}/api/v1/pods?watch=true"))[1] == "2 200"


async def test_lists_and_watches_are_authorized_and_audited(server):
    admin, ann = (HttpClient.from_kubeconfig(file) for file in (server.data / "pki/admin.kubeconfig", server.with_certificate("ann")))
    for client in (admin, ann):
        client.use_http2()
    try:
        with pytest.raises(Forbidden, match='User "ann" cannot list'):
            await ann.list(SECRETS)
        since = (await admin.list(CONFIG_MAPS, "default")).version
        async with patience.timeout(30), aclosing(admin.watch(CONFIG_MAPS, "default", since=since, labels="by=http2")) as watch:
            for name, size in (("small", 1), ("large", 900_000), ("after", 1)):
                metadata = {"name": name, "namespace": "default", "labels": {"by": "http2"}}
                made = await admin.create(CONFIG_MAPS, {"metadata": metadata, "data": {"a": "x" * size}})
                assert (await anext(watch)).object == made
        assert [len(client._http2._open) for client in (admin, ann)] == [1, 1]
        assert not ann._pool._open
    finally:
        await asyncio.gather(admin.close(), ann.close())

    def audited():
        events = [event for file in (server.data / "audit").glob("*.log") for event in written_records(file)]
        return [event for event in events if event["user"]["username"] == "ann"]

    last = server.wait_for("the refusal is in the audit log", audited)[-1]
    assert (last["verb"], last["responseStatus"]["code"], last["sourceIPs"]) == ("list", 403, ["127.0.0.1"])
