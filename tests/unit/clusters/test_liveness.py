"""A Node that is Ready counts as running only if its Lease is renewed."""

import asyncio

import pytest

from moorings_core.client.resources import LEASES, NODES
from moorings_core.clusters.lifecycle import liveness
from moorings_testing import node


@pytest.mark.parametrize("renews", [True, False])
async def test_a_restored_ready_condition_is_not_believed(api, monkeypatch, renews):
    monkeypatch.setattr(liveness, "POLL_SECONDS", 0.001)
    waiting = asyncio.Event()
    monkeypatch.setattr(liveness, "say", lambda text: waiting.set())
    await api.create(node("lost"))
    await api.client.create(LEASES, {"metadata": {"name": "lost", "namespace": liveness.LEASE_NAMESPACE}, "spec": {}})
    answer = asyncio.create_task(liveness.is_alive(api.client, "lost", 600))
    await waiting.wait()
    if renews:
        await api.client.patch(LEASES, "lost", liveness.LEASE_NAMESPACE, {"spec": {"renewTime": "2025-01-01T00:00:00.000000Z"}})
    else:
        status = {"conditions": [{"type": "Ready", "status": "Unknown"}]}
        await api.client.patch(NODES, "lost", "", {"status": status}, subresource="status")
    assert await answer is renews
