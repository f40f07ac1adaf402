"""Two API servers on one etcd: what one has acknowledged, the other shows to whoever asks for the newest state."""

import orjson
import pytest

from moorings_core.base import patience
from moorings_core.base.http.message import Request
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.kubernetes.api.requests.context import MASTERS, User
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.ports.cluster import ClusterConfig
from tests.support.relay import Relay

MAPS = "/api/v1/namespaces/default/configmaps"
STREAMING_LIST = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
"""What client-go's reflectors ask for"""


def asked(method, path, body=b""):
    return Request(method, path, {"authorization": "Bearer admin", "content-type": "application/json"}, body, {}, {}, "127.0.0.1")


@pytest.fixture
async def servers(shared_etcd, tmp_path):
    """The first is near etcd, to the second everything comes late."""
    started = []
    async with Relay(shared_etcd.port, delay=0.05) as relay:
        for endpoint in (shared_etcd.endpoint, relay.endpoint):
            options = ServerOptions(
                ClusterConfig(), "", TokenSigner.load_or_create(tmp_path / "sa.key", "https://x"), "127.0.0.1",
                tokens={"admin": User("admin", (MASTERS,))},
            )  # fmt: skip
            store = await EtcdStore.open(tmp_path, {"endpoints": endpoint, "prefix": "two-servers"})
            started.append(ApiServer(options, store))
            await started[-1].start("127.0.0.1", 0)
        yield started
        for server in started:
            await server.close()


async def test_a_streaming_list_contains_writes_acknowledged_by_the_other_server(servers):
    near, late = servers
    made = await near.handler(asked("POST", MAPS, orjson.dumps({"metadata": {"name": "made"}})))
    assert made.status == 201
    answer = await late.handler(asked("GET", f"{MAPS}?watch=true&{STREAMING_LIST}"))
    seen = []
    async with patience.timeout(10):
        async for line in answer.stream:
            if line:
                event = orjson.loads(line)
                seen.append(event["object"]["metadata"].get("name"))
                if event["type"] == "BOOKMARK":
                    break
    await answer.stream.aclose()
    assert "made" in seen
