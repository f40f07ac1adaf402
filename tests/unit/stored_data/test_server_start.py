"""Today's server starts directly on each release's stopped data, and on its restored backup.

The client is a service account whose token never expires, and it leaves the dates of certificates alone.
"""

import json
import ssl
import subprocess
import sys
from contextlib import contextmanager
from urllib.request import Request

import pytest
from tests.e2e.access.server_process import Server
from tests.stored_data.copies import opens
from tests.support.urls import open_url

from moorings_core.ports.cluster import StoreConfig

from .stores import decoded, read_store, replay

pytestmark = pytest.mark.slow
DEFAULT = "/api/v1/namespaces/default"


class Client:
    """Calls a server as the sample's service account."""

    def __init__(self, server, token):
        self._url = server.url
        self._headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._context.check_hostname = False
        self._context.verify_mode = ssl.CERT_NONE

    def call(self, path, body=None):
        request = Request(self._url + path, body and json.dumps(body).encode(), self._headers)
        with open_url(request, timeout=60, context=self._context) as answer:
            return answer.read()

    def get(self, path):
        return json.loads(self.call(path))

    def is_ready(self):
        try:
            return self.call("/readyz") == b"ok"
        except OSError:
            return False


@contextmanager
def running(server, token, **settings):
    client = Client(server, token)
    server.launch(**settings)
    try:
        server.wait_for("the server is ready", client.is_ready)
        yield client
    finally:
        server.stop()


async def assert_serves_and_keeps_writes(directory, data, **store):
    token = decoded((await read_store(data, StoreConfig(**store)))["Secret", "robot-token"], "token")
    server = Server(directory)
    server.data = data
    with running(server, token, store=store) as client:
        assert decoded(client.get(f"{DEFAULT}/secrets/kept"), "word") == "open sesame"
        assert client.get(f"{DEFAULT}/services/shop")["spec"]["clusterIP"] == "10.96.0.80"
        assert client.get("/apis/example.com/v1/namespaces/default/widgets/sprocket")["spec"] == {"teeth": 42}
        client.call(f"{DEFAULT}/secrets", {"metadata": {"name": "later"}, "stringData": {"word": "later"}})
    objects = await read_store(data, StoreConfig(**store))
    assert [decoded(objects["Secret", name], "word") for name in ("kept", "later")] == ["open sesame", "later"]


@opens("server-sqlite")
async def test_on_sqlite(stored, tmp_path):
    await assert_serves_and_keeps_writes(tmp_path, stored.path, backend="sqlite")


@opens("server-etcd")
async def test_on_etcd(stored, tmp_path, etcd):
    replay(stored.json("keys.json"), etcd.endpoint)
    await assert_serves_and_keeps_writes(tmp_path, stored.path / "data", backend="etcd", parameters={"endpoints": [etcd.endpoint]})


@opens("backup")
async def test_on_a_restored_backup(stored, tmp_path):
    data = tmp_path / "restored"
    subprocess.run([sys.executable, "-m", "moorings_core.cli", "restore", stored.path / "backup.tar.gz", "--data", data], check=True)
    await assert_serves_and_keeps_writes(tmp_path, data, backend="sqlite")
