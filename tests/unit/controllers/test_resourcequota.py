"""The ResourceQuota controller on a real API in memory: released usage is recounted, also under concurrent admission."""

from __future__ import annotations

import asyncio

import pytest

from moorings_core.client.resources import CONFIG_MAPS, PERSISTENT_VOLUME_CLAIMS, PODS, RESOURCE_QUOTAS
from moorings_core.kubernetes.controllers.resourcequota import QuotaController
from moorings_core.ports.client import Create, Delete
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key
from moorings_testing import claim, pod, until


def counting(api):
    """An API whose only controller counts quotas."""
    return api.running(QuotaController([PODS, CONFIG_MAPS, PERSISTENT_VOLUME_CLAIMS, RESOURCE_QUOTAS]))


async def used(api, expected):
    """Wait until the quota says so."""

    def holds():
        stored = api.core.cache.collection("", "resourcequotas").get(Key("d", "q"))
        return stored is not None and (stored.object.get("status") or {}).get("used") == expected

    await until(holds)


def quota(**hard):
    return {"metadata": {"name": "q", "namespace": "d"}, "spec": {"hard": hard}}


async def test_quota_usage_follows_existing_objects(api):
    async with counting(api):
        await api.client.commit([Create(PODS, pod(f"p{i}", "d")) for i in range(3)])
        await api.client.create(RESOURCE_QUOTAS, quota(pods="5", **{"count/pods": "9"}))
        await used(api, {"pods": "3", "count/pods": "3"})
        await api.client.patch(PODS, "p0", "d", {"status": {"phase": "Succeeded"}}, subresource="status")
        await used(api, {"pods": "2", "count/pods": "3"})
        await api.client.delete(PODS, "p1", "d", grace=0)
        await used(api, {"pods": "1", "count/pods": "2"})
        await api.client.patch(RESOURCE_QUOTAS, "q", "d", {"spec": {"hard": {"pods": None, "configmaps": "1", "count/pods": "1"}}})
        await used(api, {"configmaps": "0", "count/pods": "2"})
        await api.client.create(CONFIG_MAPS, {"metadata": {"name": "m", "namespace": "d"}})
        with pytest.raises(ApiError, match="exceeded quota"):
            await api.client.create(PODS, pod("p9", "d"))


async def test_a_quota_for_a_volume_attributes_class_counts_claims_as_their_volumes_change(api):
    async with counting(api):
        scope = {"scopeName": "VolumeAttributesClass", "operator": "In", "values": ["gold"]}
        limited = quota(persistentvolumeclaims="3")
        limited["spec"]["scopeSelector"] = {"matchExpressions": [scope]}
        await api.client.create(RESOURCE_QUOTAS, limited)
        await used(api, {"persistentvolumeclaims": "0"})
        await api.client.create(PERSISTENT_VOLUME_CLAIMS, claim("c", "d", volumeAttributesClassName="silver"))
        for current, count in (("gold", "1"), ("silver", "0")):
            change = {"status": {"currentVolumeAttributesClassName": current}}
            await api.client.patch(PERSISTENT_VOLUME_CLAIMS, "c", "d", change, subresource="status")
            await used(api, {"persistentvolumeclaims": count})


async def test_recounting_a_quota_never_allows_exceeding_it(api):
    async with counting(api):
        await api.client.create(RESOURCE_QUOTAS, quota(pods="5"))
        await used(api, {"pods": "0"})
        most = 0

        def look(change):
            nonlocal most
            most = max(most, len(api.core.cache.collection("", "pods").items))

        api.core.cache.collection("", "pods").listeners[look] = None

        async def come_and_go(who):
            for i in range(10):
                created = await api.client.commit([Create(PODS, pod(f"p{who}-{i}", "d"))])
                if not isinstance(created[0], ApiError):
                    await api.client.commit([Delete(PODS, "d", f"p{who}-{i}", grace=0)])

        await asyncio.gather(*(come_and_go(who) for who in range(16)))
        assert 1 <= most <= 5
        await used(api, {"pods": "0"})


async def test_a_custom_resource_defined_later_is_counted(api):
    controller = QuotaController([PODS, RESOURCE_QUOTAS])
    async with api.running(controller):
        await api.client.create(CONFIG_MAPS, {"metadata": {"name": "m", "namespace": "d"}})
        await api.client.create(RESOURCE_QUOTAS, quota(**{"count/configmaps": "5", "pods": "1"}))
        await used(api, {"pods": "0"})
        watch = controller.adopt(CONFIG_MAPS)
        assert watch is not None
        await api.client.patch(RESOURCE_QUOTAS, "q", "d", {"spec": {"hard": {"pods": "2"}}})
        await used(api, {"pods": "0", "count/configmaps": "1"})
