"""What a CA rotation costs: one list of the Nodes for each phase, and no second load of a server's certificates at its start."""

import asyncio
from datetime import UTC, datetime
from unittest.mock import AsyncMock, Mock

from moorings_core.base.pki import ca_rotation, file_set
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.base.pki.trust_bundle import REACHED
from moorings_core.client.resources import NODES, SECRETS
from moorings_core.clusters.keys.ca_rotation_driver import nodes_behind
from moorings_core.clusters.keys.ca_rotation_follower import CaRotationFollower, files_for
from moorings_core.clusters.keys.certificates import ServerCertificates, prepare_pki
from moorings_core.ports.cluster import ClusterConfig
from moorings_testing import until


def status(ready):
    return {"conditions": [{"type": "Ready", "status": ready}], "nodeInfo": {"kubeletVersion": "v1.37.0+moorings.0.5.0"}}


async def test_nodes_are_watched_until_each_has_reached_the_phase_is_not_ready_or_is_gone(api):
    for name in ("reaches", "fails", "goes"):
        await api.client.create(NODES, {"metadata": {"name": name}, "status": status("True")})
    assert await nodes_behind(api.client, 7, 0.2) == ["fails", "goes", "reaches"]
    client = Mock(wraps=api.client)
    waiting = asyncio.create_task(nodes_behind(client, 7, 30))
    await until(lambda: client.watch.called)
    await api.client.patch(NODES, "reaches", "", {"metadata": {"annotations": {REACHED: "7"}}})
    await api.client.patch(NODES, "fails", "", {"status": status("False")}, subresource="status")
    assert not waiting.done()
    await api.client.delete(NODES, "goes")
    assert (await waiting, client.list.call_count) == ([], 1)


async def test_a_server_that_has_rotated_keeps_its_first_contexts_until_the_next_phase(api, tmp_path):
    prepare_pki(tmp_path, ClusterConfig(), "192.0.2.1")
    Authority.load_or_create(tmp_path / "front-proxy", "front-proxy")
    TokenSigner.load_or_create(tmp_path / "sa.key", "us")
    now, keyring = datetime.now(UTC), Keyring.load_or_create(tmp_path / "encryption.json")
    rotation = ca_rotation.begin(tmp_path, 1, now)
    file_set.replace(tmp_path, files_for(rotation, tmp_path, now))
    certificates, lease = ServerCertificates(tmp_path), Mock()
    first, server = certificates.serving, Mock(client=lambda _: api.client, use_keys=AsyncMock())
    async with asyncio.TaskGroup() as tasks:
        following = tasks.create_task(CaRotationFollower(tmp_path, keyring, certificates, server, lease).run())
        await until(lambda: lease.report.called)
        assert certificates.serving is first
        await api.client.create(SECRETS, ca_rotation.seal(rotation.next(now), keyring))
        await until(lambda: lease.report.call_count == 2)
        assert certificates.serving is not first
        following.cancel()
