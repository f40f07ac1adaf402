"""A CA that is no longer trusted opens nothing, even for a client whose handshake began before."""

import asyncio
import ssl
from contextlib import suppress

import pytest
import uvloop

from moorings_core.base import patience
from moorings_core.base.http.http2.bounded import PREFACE
from moorings_core.base.http.message import Response
from moorings_core.base.http.server import HttpServer
from moorings_core.base.http.tls import serving_context
from moorings_core.base.pki.authority import Authority

REQUESTS = {
    "http/1.1": b"GET /late HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
    "h2": PREFACE + b"\0\0\0\4\0\0\0\0\0" + b"\0\0\x09\1\5\0\0\0\1\x82\x87\4\5/late",
}


async def request_across_retirement(directory, issuer, protocol):
    """Return the paths that were served to a client that finishes its handshake after the CA "old" is retired."""
    authorities, served = {name: Authority.create(name) for name in ("old", "new")}, []
    authorities["new"].issue("server", hosts=["127.0.0.1"]).write(directory, "server")
    authorities[issuer].issue("ann").write(directory, "client")

    def trusting(*names):
        (directory / "ca.crt").write_bytes(b"".join(authorities[name].cert_pem for name in names))
        context = serving_context(directory / "ca.crt", http2=True)
        context.load_cert_chain(directory / "server.crt", directory / "server.key")
        return context

    def answer_now(request):
        served.append(request.path)
        return Response(200, b"{}")

    async def answer(request):
        return answer_now(request)

    server = HttpServer(answer, fast_path=answer_now)
    reader, writer = await asyncio.open_connection("127.0.0.1", await server.start("127.0.0.1", 0, trusting("old", "new")))
    context = ssl.create_default_context(cadata=authorities["new"].cert_pem.decode())
    context.load_cert_chain(directory / "client.crt", directory / "client.key")
    context.set_alpn_protocols([protocol])
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = context.wrap_bio(incoming, outgoing, server_hostname="127.0.0.1")
    async with patience.timeout(10):
        while not has_shaken_hands(client):
            writer.write(outgoing.read())
            incoming.write(await reader.read(65536))
        server.use_tls(trusting("new"))  # the client's certificate is in the last flight of TLS 1.3, which is still in `outgoing`
        client.write(REQUESTS[protocol])
        writer.write(outgoing.read())
        with suppress(ConnectionResetError):
            while not served and await reader.read(65536):
                pass
    writer.close()
    await server.close()
    return served


def has_shaken_hands(client):
    with suppress(ssl.SSLWantReadError):
        client.do_handshake()
        return True
    return False


@pytest.mark.security(14)
@pytest.mark.parametrize("run", [asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])
@pytest.mark.parametrize(("issuer", "served"), [("old", []), ("new", ["/late"])])
@pytest.mark.parametrize("protocol", REQUESTS)
def test_a_handshake_under_way_is_held_to_the_new_trust(tmp_path, run, issuer, served, protocol):
    assert run(request_across_retirement(tmp_path, issuer, protocol)) == served
