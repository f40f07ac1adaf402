"""Phases, queue, rollback and passwords of the swap controller."""

import json

import pytest
from tests.support.packages import importable, install

from moorings_core.base import patience
from moorings_core.base.command_errors import SwapTimeout
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.resources import BACKEND_SWAPS, CONFIG_MAPS, NODES
from moorings_core.config import with_backend
from moorings_core.ports.errors import Invalid
from moorings_core.swaps import controller, phases
from moorings_core.swaps.requests import SwapRefused, create_swap, run_swap, watch_swap
from moorings_core.swaps.stored_file import edit_file
from moorings_testing import until

from .world import swap_world

ROUTED = {"port": "network", "backend": "routed"}
FORWARD = ["check", "prepare", "switch", "verify", "retire"]
NOT_READY = [{"type": "Ready", "status": "Unknown"}]


@pytest.fixture
async def world():
    async with swap_world() as world:
        yield world


async def test_no_node_enters_a_stage_before_all_have_done_the_one_before(world):
    status = await run_swap(world.client, ROUTED)
    assert [stage for _, _, stage in world.stages] == [stage for stage in FORWARD for _ in range(2)]
    assert (status["source"], status["target"], status["nodes"]) == ({"backend": "vxlan"}, {"backend": "routed"}, "2/2")
    assert (await world.config()).network.backend == "routed"


@pytest.mark.parametrize("stage", FORWARD[:-1])
async def test_a_nodes_error_leaves_the_old_backend(world, stage):
    world.answers["n2", "network", stage] = "no way"
    with pytest.raises(SwapRefused, match="n2: no way; " + ("nothing was changed" if stage == "check" else "the swap was rolled back")):
        await run_swap(world.client, ROUTED)
    assert (await world.config()).network.backend == "vxlan"
    assert (("n1", "network", "discard") in world.stages) is (stage != "check")


@pytest.mark.parametrize("stage", [*FORWARD, "revert", "discard"])
async def test_a_restarted_controller_goes_on(world, stage):
    fails = stage not in FORWARD
    world.answers["n1", "network", "verify"] = "no way" if fails else ""
    release = world.hold("n2", "network", stage)
    swap = await create_swap(world.client, ROUTED)
    await world.reached("n2", "network", stage)
    await world.stop("controller")
    release.set()
    world.start_controller()

    async def has_ended():
        return (await world.status(swap))["phase"] == ("RolledBack" if fails else "Completed")

    await until(has_ended)
    assert (await world.config()).network.backend == ("vxlan" if fails else "routed")


async def test_a_rollback_keeps_what_changed_in_other_sections(world):
    world.hold("n2", "network", "verify")
    network = await create_swap(world.client, ROUTED)
    await world.reached("n2", "network", "verify")
    await run_swap(world.client, {"port": "storage", "name": "local", "backend": "hostpath"})
    await edit_file(world.client, lambda text: with_backend(text, "services", "ebpf"))
    await world.client.delete(BACKEND_SWAPS, network["metadata"]["name"])
    with pytest.raises(SwapRefused, match="cancelled; the swap was rolled back"):
        await watch_swap(world.client, network)
    config = await world.config()
    assert (config.network.backend, config.services.backend, config.storage[0].backend) == ("vxlan", "ebpf", "hostpath")


async def test_queued_swaps_build_on_each_other_in_order(world):
    await world.stop("controller")
    specs = [{"port": "network", "parameters": parameters} for parameters in ({"vni": 7}, {"port": 4789}, {"vni": 9})]
    swaps = [await create_swap(world.client, spec) for spec in specs]
    world.start_controller()
    await watch_swap(world.client, swaps[-1])
    assert (await world.config()).network.parameters == {"vni": 9, "port": 4789}
    await run_swap(world.client, {"port": "network", "parameters": {"vni": None}})
    assert (await world.config()).network.parameters == {"port": 4789}


async def test_the_same_request_joins_the_running_swap_and_a_deleted_queued_one_never_starts(world):
    release = world.hold("n1", "network", "prepare")
    first = await create_swap(world.client, ROUTED)
    assert (await create_swap(world.client, ROUTED))["metadata"]["uid"] == first["metadata"]["uid"]
    queued = await create_swap(world.client, {"port": "services", "backend": "ebpf"})
    await until(lambda: world.status(queued))
    await world.client.delete(BACKEND_SWAPS, queued["metadata"]["name"])
    with pytest.raises(SwapRefused, match="was deleted"):
        await watch_swap(world.client, queued)
    release.set()
    await watch_swap(world.client, first)
    assert {port for _, port, _ in world.stages} == {"network"}


async def test_a_time_out_names_the_node_and_rolls_back(world):
    world.hold("n2", "network", "prepare")
    with pytest.raises(SwapTimeout, match="waiting for n2 to prepare; the swap was rolled back"):
        await run_swap(world.client, ROUTED | {"timeoutSeconds": 2})


async def test_a_swap_that_cannot_retire_fails_and_frees_the_queue(world, monkeypatch):
    monkeypatch.setattr(phases, "CLEANUP_SECONDS", 0)
    world.answers["n2", "network", "retire"] = "busy"
    with pytest.raises(SwapTimeout, match=r"the new configuration stays.*n2: busy"):
        await run_swap(world.client, ROUTED | {"timeoutSeconds": 3})
    assert (await run_swap(world.client, {"port": "services", "backend": "ebpf"}))["phase"] == "Completed"


async def test_a_node_that_goes_down_is_passed_over_and_catches_up(world):
    await world.stop("n2")
    await world.add_node("foreign", version="v1.37.2")
    await world.client.patch(NODES, "n2", "", {"metadata": {"annotations": {"moorings.dev/swap-network": "[" * 5000}}})
    swap = await create_swap(world.client, ROUTED)
    await world.reached("n1", "network", "check")
    await world.set_status("n2", conditions=NOT_READY)
    assert (await watch_swap(world.client, swap))["nodeStates"] == {"n1": "retire: done", "n2": "not Ready"}
    world.start_agent("n2")
    await until(lambda: world.assignments["n2", "network"].active.backend == "routed" if ("n2", "network") in world.assignments else False)


async def test_a_dry_run_warns_of_a_pool_in_the_pod_range(world):
    spec = {"port": "cloud", "backend": "metal", "dryRun": True}
    (note,) = (await run_swap(world.client, spec | {"parameters": {"pools": ["10.64.9.0/28"]}}))["notes"]
    assert note.startswith("warning: cloud.parameters.pools[0]: 10.64.9.0/28 overlaps 10.64.0.0/")
    assert "notes" not in await run_swap(world.client, spec | {"parameters": {"pools": ["192.0.2.0/28"]}})


async def test_a_backend_that_is_no_longer_installed_can_be_left(world):
    await edit_file(world.client, lambda text: "network: {backend: uninstalled}")
    status = await run_swap(world.client, ROUTED)
    assert (status["source"], status["phase"]) == ({"backend": "uninstalled"}, "Completed")


async def test_silence_confirms_nothing(world):
    for name in ("n1", "n2"):
        await world.stop(name)
        await world.set_status(name, conditions=NOT_READY)
    with pytest.raises(SwapRefused, match="no node is Ready"):
        await run_swap(world.client, ROUTED)


async def test_nodes_return_to_the_file_when_a_swap_is_deleted_by_force(world):
    world.hold("n2", "network", "prepare")
    name = (await create_swap(world.client, ROUTED))["metadata"]["name"]
    await world.reached("n1", "network", "prepare")
    await world.client.patch(BACKEND_SWAPS, name, "", {"metadata": {"finalizers": None}})
    await world.client.delete(BACKEND_SWAPS, name)
    await until(lambda: world.assignments["n1", "network"].standby is None)


async def test_bad_requests_name_their_field(world):
    for spec, message in [
        ({"backend": "rooted"}, "did you mean 'routed'"),
        ({"parameters": {"vni": "many"}}, "network.parameters.vni"),
        ({"settings": {"podCIDRs": ["10.0.0.0/8"]}}, "can't change network.podCIDRs"),
        ({"settings": {"mtu": 5}}, "network.mtu"),
        ({"parameters": {"noMasquerade": ["10.0.0.0/8"] * 5000}}, "at most 32768 bytes"),
    ]:
        with pytest.raises(SwapRefused, match=message):
            await run_swap(world.client, {"port": "network"} | spec)
    assert world.stages == []


async def test_the_spec_is_immutable_and_a_dry_run_only_checks(world):
    swap = await create_swap(world.client, ROUTED | {"dryRun": True, "parameters": {"vni": 7}})
    with pytest.raises(Invalid, match="immutable"):
        await world.client.patch(BACKEND_SWAPS, swap["metadata"]["name"], "", {"spec": {"parameters": {"vni": 8}}})
    await watch_swap(world.client, swap)
    assert {stage for _, _, stage in world.stages} == {"check"}
    assert (await world.config()).network.backend == "vxlan"


async def test_passwords_reach_nodes_only_through_the_secret_and_roll_back(world):
    def spec(password):
        return ROUTED | {"parameters": {"bgp": {"asn": 64512, "peers": [{"address": "10.1.0.1", "asn": 64513, "password": password}]}}}

    await run_swap(world.client, spec("hush-1"))
    world.stages.clear()
    world.hold("n2", "network", "verify")
    swap = await create_swap(world.client, spec("hush-2"))
    await world.reached("n2", "network", "verify")
    assignment = world.assignments["n2", "network"]
    assert (assignment.active.parameters, assignment.standby.parameters) == (spec("hush-2")["parameters"], spec("hush-1")["parameters"])
    assert "hush" not in json.dumps([(await world.client.list(kind)).items for kind in (BACKEND_SWAPS, CONFIG_MAPS, NODES)])
    await world.client.delete(BACKEND_SWAPS, swap["metadata"]["name"])

    async def has_only_the_old_password():
        return list((await read_passwords(world.client)).values()) == ["hush-1"]

    await until(has_only_the_old_password)


async def test_history_is_bounded_but_swaps_that_users_named_stay(world, monkeypatch):
    monkeypatch.setattr(controller, "HISTORY", 1)
    await world.client.create(
        BACKEND_SWAPS, {"apiVersion": "moorings.dev/v1alpha1", "kind": "BackendSwap", "metadata": {"name": "mine"}, "spec": ROUTED}
    )
    await run_swap(world.client, {"port": "dns"})
    last = await create_swap(world.client, {"port": "services"})
    monkeypatch.setattr(controller, "DRY_RUN_SECONDS", 0.1)
    await create_swap(world.client, {"port": "gateway", "dryRun": True})  # as a killed command leaves it

    async def is_pruned():
        return {swap["metadata"]["name"] for swap in (await world.client.list(BACKEND_SWAPS)).items} == {"mine", last["metadata"]["name"]}

    await until(is_pruned)


async def test_a_password_stays_in_a_patch_and_goes_in_a_replacement(world):
    def spec(**password):
        return ROUTED | {"parameters": {"bgp": {"asn": 64512, "peers": [{"address": "10.1.0.1", "asn": 64513, **password}]}}}

    key = "network.parameters.bgp.peers.10.1.0.1.password"
    await run_swap(world.client, spec(password="hush"))
    await run_swap(world.client, spec())
    assert (await read_passwords(world.client))[key] == "hush"
    await run_swap(world.client, spec() | {"replace": True})
    assert key not in await read_passwords(world.client)
    assert world.assignments["n1", "network"].active.parameters == spec()["parameters"]


async def test_a_backend_whose_validation_crashes_does_not_block_the_queue(world, tmp_path):
    source = "from moorings_core.ports.parameters import *\ndeclared = Declaration([Parameter('size', 'text', '', check=__import__)])"
    install(tmp_path, "brittle", source, "[moorings.cloud]\nbrittle = brittle\n[moorings.cloud.parameters]\nbrittle = brittle:declared\n")
    with importable(tmp_path), pytest.raises(SwapRefused, match=r"no_such_module.*nothing was changed"):
        await patience.wait_for(
            run_swap(world.client, {"port": "cloud", "backend": "brittle", "parameters": {"size": "no_such_module"}}), 10
        )
    await run_swap(world.client, ROUTED)


async def test_a_node_that_is_switched_off_after_an_error_does_not_hold_up_retiring(world):
    world.answers["n2", "network", "retire"] = "busy"
    swap = await create_swap(world.client, ROUTED)
    await watch_swap(world.client, swap, until=lambda status: status.get("waitingFor") == "n2: busy")
    await world.set_status("n2", conditions=NOT_READY)
    assert (await patience.wait_for(watch_swap(world.client, swap), 10))["nodeStates"]["n2"] == "not Ready"
