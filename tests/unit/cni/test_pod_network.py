"""The pod network keeps nothing of pods that are gone."""

from moorings_cni.pod_network import PodNetwork
from moorings_core.ports.network import AttachmentKey


async def test_no_lock_is_kept_for_a_sandbox_that_is_gone():
    network = PodNetwork(ipam={}, masquerade=None)
    await network.detach(AttachmentKey("sandbox", "eth0"))
    assert not network._locks
