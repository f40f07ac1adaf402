"""Deleting a claim whose volume the driver has not created."""

import pytest

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.kubernetes.csi_sidecars.data_sources import SELECTED_NODE, DataSources
from moorings_core.kubernetes.csi_sidecars.external_provisioner import INTENT, Provisioner
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_testing import claim

from .csi_cluster import DRIVER, CsiDriver, Events, Reach
from .move_world import storage_class


async def settle_deleted_claim(api, events, code):
    """Let the provisioner end its work on a deleted claim, while CreateVolume fails with a code."""
    shared = storage_class("shared", provisioner=DRIVER)
    metadata = {"annotations": {SELECTED_NODE: "n"}, "finalizers": [INTENT]}
    await api.create(shared, claim("data", storage_class="shared", metadata=metadata))
    await api.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
    driver = CsiDriver()
    driver.broken = code
    reach = Reach(driver)
    provisioner = Provisioner(api.client, reach, DataSources(api.client), "n", events)
    await provisioner._settle(await api.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default"), shared, reach.driver(DRIVER))


async def is_held(api):
    return any(INTENT in item["metadata"].get("finalizers", ()) for item in (await api.client.list(PERSISTENT_VOLUME_CLAIMS)).items)


@pytest.mark.parametrize("code", ["FAILED_PRECONDITION", "INVALID_ARGUMENT"])
async def test_a_claim_that_the_storage_refuses_can_be_deleted(api, code):
    """As with an NFS path or a Ceph pool that does not exist."""
    await settle_deleted_claim(api, Events(), code)
    assert not await is_held(api)


@pytest.mark.parametrize("code", ["UNAVAILABLE", "INTERNAL"])
async def test_a_claim_that_may_have_a_volume_waits_and_gets_an_event(api, code):
    events = Events()
    with pytest.raises(CsiError):
        await settle_deleted_claim(api, events, code)
    assert await is_held(api)
    assert events.reasons == ["VolumeFailedDelete"]
