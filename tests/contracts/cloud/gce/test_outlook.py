"""What a swap learns about other parameters of a cluster on Compute Engine that is in use."""

import pytest
from tests.unit.cloud.controlled import balanced, controlled, given

from moorings_cloud.controller.component import CloudController
from moorings_labs.clouds.gce import GceDouble
from moorings_testing import until

from .test_pod_network import PODS, machine_node, provider_of

pytestmark = pytest.mark.slow


async def test_other_networks_tags_and_missing_firewall_rules_are_foreseen(api):
    async def outlook(**parameters):
        return await CloudController(api.client, lambda cluster: provider_of(double, **PODS, **parameters), "test", routes=True).outlook()

    async def is_settled():
        return not (await outlook()).pending

    with GceDouble() as double:
        double.add_instance("n1", canIpForward=True, tags={"items": ["nodes"]})
        async with controlled(api, provider_of(double, **PODS), routes=True):
            await api.create(machine_node(1), balanced())
            await given(api)
            await until(is_settled, "all resources exist")
        tagged = await outlook(nodeTags=["nodes", "others"])
        assert not tagged.problems and not tagged.unadmitted
        assert "none of cloud.parameters.nodeTags" in (await outlook(nodeTags=["node"])).problems["node n1"]
        assert "is in the network default, but cloud.parameters.network is lab" in (await outlook(network="lab")).problems["node n1"]
        unmanaged = await outlook(firewalls=False, nodeTags=["node"])
        assert not unmanaged.problems
        assert {"default/web", "routes"} <= set(unmanaged.unadmitted)
