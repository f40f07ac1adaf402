"""Limits for unauthenticated clients: they take no memory or connections from others. API server and agent have the same HTTP server."""

from __future__ import annotations

import asyncio
import re
import ssl
import sys
from pathlib import Path

import pytest

from moorings_core.base import patience

from .raw_client import Client

CLIENTS, BODY, PIECE = 300, 3 << 20, 1 << 16
MAPS = "/api/v1/namespaces/default/configmaps"
AGENT = """
import asyncio, pathlib, ssl, sys
import uvloop
from moorings_core.kubernetes.kubelet.request_auth import RequestAuthorizer
from moorings_core.kubernetes.kubelet.server import AgentServer

async def main(root):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(root / "server.crt", root / "server.key")
    tls.load_verify_locations(root / "ca.crt")
    tls.verify_mode = ssl.CERT_OPTIONAL
    server = AgentServer(None, None, RequestAuthorizer(None, "node"), None, None)
    print(await server.http.start("127.0.0.1", 0, tls), flush=True)
    await asyncio.Event().wait()

uvloop.run(main(pathlib.Path(sys.argv[1])))
"""


@pytest.fixture
async def agent(api):
    """The agent's server in a process of its own; nothing asks for a pod here."""
    process = await asyncio.create_subprocess_exec(sys.executable, "-c", AGENT, str(api.root), stdout=asyncio.subprocess.PIPE)
    yield process.pid, int(await patience.wait_for(process.stdout.readline(), 90))
    process.kill()
    await process.communicate()


def peak(pid) -> float:
    """Return the most memory that a process has had, in MB."""
    return int(re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


async def send(port, tls, header):
    """Send nearly all of a long body, or what there is time for until the answer comes; return the connection and the answer's code."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port, ssl=tls)
    writer.write(f"POST {MAPS} HTTP/1.1\r\nHost: x\r\nContent-Length: {BODY}\r\n{header}\r\n".encode())
    answer = asyncio.create_task(reader.readline())
    for _ in range(BODY // PIECE - 1):
        if answer.done():
            break
        writer.write(b"x" * PIECE)
        await writer.drain()
    async with patience.timeout(60):
        try:
            return writer, (await answer).split()[1]
        except ConnectionError:  # of many that are refused together only some are waited for
            return writer, b"closed"


@pytest.mark.security(15)
async def test_unauthenticated_unfinished_bodies_take_no_memory(api, agent):
    tls = ssl.create_default_context(cafile=str(api.root / "ca.crt"))
    await api.kubectl("get", "configmaps")
    for pid, port, header, code in (
        (api.pid, api.port, "", b"403"),
        (api.pid, api.port, "Authorization: Bearer nonsense\r\n", b"401"),
        (*agent, "", b"401"),
    ):
        before = peak(pid)
        many = asyncio.gather(*(send(port, tls, header) for _ in range(CLIENTS)))
        while not many.done():
            await api.kubectl("get", "configmaps", "--request-timeout=20s")
        connections = await many
        assert code in (answers := {answer for _, answer in connections}) and answers <= {code, b"closed"}
        assert peak(pid) - before < 150, "the bodies have 900 MB; what the kernels send before the first answer is in memory"
        for writer, _ in connections:
            writer.transport.abort()


async def test_a_body_is_received_only_after_early_authentication(api):
    await api.kubectl("create", "serviceaccount", "robot")
    await api.kubectl("create", "clusterrolebinding", "robot", "--clusterrole=cluster-admin", "--serviceaccount=default:robot")
    token = (await api.kubectl("create", "token", "robot")).stdout.strip()
    for number, headers in enumerate(({}, {"Expect": "100-continue"})):
        body = {"metadata": {"name": f"long-{number}"}, "data": {"v": "x" * (1 << 19)}}
        async with Client(api, anonymous=True) as ask:
            given = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", **headers}
            assert (await ask("POST", MAPS, body, given))[0] == 201


async def test_anonymous_users_can_write_if_a_role_allows_it(api):
    await api.kubectl("create", "clusterrole", "writer", "--verb=create", "--resource=configmaps")
    await api.kubectl("create", "clusterrolebinding", "writer", "--clusterrole=writer", "--user=system:anonymous")
    async with Client(api, anonymous=True) as ask:
        assert (await ask("POST", MAPS, {"metadata": {"name": "long"}, "data": {"v": "x" * (1 << 19)}}))[0] == 201
        assert (await ask("POST", MAPS.replace("configmaps", "secrets"), {"metadata": {"name": "s"}, "data": {"v": "x" * (1 << 19)}}))[
            0
        ] == 403
