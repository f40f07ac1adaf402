"""A swap runs only from the starting point, and with the losses, that its plan has shown."""

import pytest
from tests.unit.swaps.world import swap_world

from moorings_core.swaps.directives import Stage
from moorings_core.swaps.requests import SwapRefused, create_swap, run_swap, watch_swap
from moorings_core.swaps.swap_planning import plan_next_swap
from moorings_testing import service

METAL = "cloud: {backend: metal, parameters: {pools: [192.0.2.0/28]}}"
TO_WIREGUARD = {"port": "network", "backend": "wireguard"}
TO_VXLAN = {"port": "network", "backend": "vxlan", "parameters": {"port": 4789}}
NO_CLOUD = {"port": "cloud", "backend": "none"}


def balanced(name, address):
    return service(name, type="LoadBalancer") | {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}}


async def test_a_plan_behind_a_queue_starts_where_the_queue_ends():
    async with swap_world() as world:
        prepared = world.hold("n1", "network", Stage.PREPARE)
        await create_swap(world.client, TO_WIREGUARD)
        await world.reached("n1", "network", Stage.PREPARE)
        step = await plan_next_swap(world.client, TO_VXLAN)
        assert step.change == "wireguard -> vxlan"
        assert [str(loss) for loss in step.losses] == ["the encryption of pod traffic between n1 and n2"]
        second = await create_swap(world.client, step.spec)
        prepared.set()
        assert (await watch_swap(world.client, second))["phase"] == "Completed"


async def test_a_swap_is_refused_if_the_one_before_it_was_rolled_back():
    async with swap_world() as world:
        prepared = world.hold("n1", "network", Stage.PREPARE)
        world.answers["n2", "network", Stage.SWITCH] = "no module"
        await create_swap(world.client, TO_WIREGUARD)
        second = await create_swap(world.client, (await plan_next_swap(world.client, TO_VXLAN)).spec)
        prepared.set()
        with pytest.raises(SwapRefused, match=r"started from wireguard, but the cluster has vxlan now.*nothing was changed"):
            await watch_swap(world.client, second)


async def test_a_swap_is_refused_if_another_has_overtaken_its_plan():
    async with swap_world() as world:
        step = await plan_next_swap(world.client, TO_VXLAN)
        assert not step.losses
        await run_swap(world.client, TO_WIREGUARD)
        with pytest.raises(SwapRefused, match="started from vxlan, but the cluster has wireguard now"):
            await run_swap(world.client, step.spec)
        assert (await world.config()).network.backend == "wireguard"


async def test_a_repeated_command_shows_the_plan_of_the_swap_that_it_attaches_to():
    async with swap_world() as world:
        world.hold("n1", "network", Stage.VERIFY)
        first = await create_swap(world.client, (await plan_next_swap(world.client, TO_WIREGUARD)).spec)
        await world.reached("n1", "network", Stage.VERIFY)
        step = await plan_next_swap(world.client, TO_WIREGUARD)
        assert step.change == "vxlan -> wireguard"
        assert (await create_swap(world.client, step.spec))["metadata"]["uid"] == first["metadata"]["uid"]


async def test_a_loss_that_arises_after_the_plan_is_named_and_refused():
    async with swap_world(METAL) as world:
        await world.api.create(balanced("shop", "192.0.2.7"))
        step = await plan_next_swap(world.client, NO_CLOUD)
        await world.api.create(balanced("blog", "192.0.2.8"))
        with pytest.raises(SwapRefused, match=r"would also lose the addresses of default/blog \(192.0.2.8\)\nRepeat the command"):
            await run_swap(world.client, step.spec)
        assert (await run_swap(world.client, (await plan_next_swap(world.client, NO_CLOUD)).spec))["phase"] == "Completed"


async def test_a_plan_that_can_not_be_read_refuses_its_swap():
    async with swap_world() as world:
        with pytest.raises(SwapRefused, match=r"spec\.plan\.losses is not as in"):
            await run_swap(world.client, TO_VXLAN | {"plan": {"source": {"backend": "vxlan"}, "losses": [{"kind": "all"}]}})


async def test_nodes_with_the_same_refusal_are_named_together():
    async with swap_world() as world:
        world.answers |= dict.fromkeys([("n1", "network", Stage.CHECK), ("n2", "network", Stage.CHECK)], "no module")
        assert (await plan_next_swap(world.client, TO_WIREGUARD)).obstacles == ["n1, n2: no module"]


@pytest.mark.parametrize(
    ("text", "spec", "note"),
    [
        (METAL, {"port": "cloud", "parameters": {"layer2": False}}, "cloud.parameters.layer2: true -> false"),
        ("network: {parameters: {port: 1}}", {"port": "network", "parameters": {"port": None}}, "network.parameters.port: 1 -> 8472"),
        ("network: {mtu: 1300}", {"port": "network", "settings": {"mtu": "auto"}}, "network.mtu: 1300 -> auto"),
    ],
)
async def test_a_plan_shows_defaults_by_their_values(text, spec, note):
    async with swap_world(text) as world:
        assert (await plan_next_swap(world.client, spec, may_wait=False)).notes[0] == note
