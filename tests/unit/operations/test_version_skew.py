"""Which running releases are refused, and that commands refuse them before they change anything."""

import json
import socket
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from types import SimpleNamespace

import pytest

from moorings_core.base.release import VERSION
from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.clusters.install import install_checks
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.lifecycle.hosts import require_supported
from moorings_core.kubernetes.api.identity_lease import ADDRESS, STATUS, IdentityLease
from moorings_core.kubernetes.api.version_skew import OLDEST_RUNNING, is_earlier, old_processes
from moorings_core.swaps.requests import SwapRefused, run_swap
from moorings_core.swaps.swap_planning import plan_next_swap
from tests.interface.releases import LAST
from tests.unit.swaps.world import swap_world

ROUTED = {"port": "network", "backend": "routed"}
OLD_AGENT = "v1.37.2+moorings.0.4.0"
REFUSAL = "a release older than 0.5.0 runs on "


def lease(version, age=0):
    status = {STATUS: json.dumps({"version": version})} if version else {}
    renewed = datetime.now(UTC) - timedelta(seconds=age)
    return {"metadata": {"annotations": {ADDRESS: "192.0.2.1", **status}}, "spec": {"renewTime": renewed.isoformat()}}


def node(kubelet_version, ready="True"):
    status = {"nodeInfo": {"kubeletVersion": kubelet_version}, "conditions": [{"type": "Ready", "status": ready}]}
    return {"metadata": {"name": "n1"}, "status": status}


def test_the_oldest_running_release_is_the_last_one():
    assert LAST.version == OLDEST_RUNNING


def test_versions_are_ordered_by_their_numbers():
    for earlier, later in pairwise(["unknown", "0.4.0", "0.5.0.dev0", "0.5.0", "0.5.1", "0.10.0", "1.0.0"]):
        assert is_earlier(earlier, later)
        assert not is_earlier(later, earlier)
        assert not is_earlier(later, later)


@pytest.mark.parametrize("version", ["", "0.2.0", "0.4.0", "0.5.0.dev0", "unreadable"])
def test_a_process_with_an_older_version_or_none_is_named(version):
    agent = node(f"v1.37.2+moorings.{version}".removesuffix("."))
    assert old_processes([lease(version)], [agent]) == ["server 192.0.2.1", "n1"]


@pytest.mark.parametrize("version", [OLDEST_RUNNING, VERSION])
def test_the_last_release_and_this_one_pass(version):
    assert old_processes([lease(version)], [node(f"v1.37.2+moorings.{version}")]) == []


def test_other_kubelets_and_machines_that_are_off_pass():
    assert old_processes([lease("0.4.0", age=100)], [node("v1.37.2"), node(OLD_AGENT, ready="Unknown")]) == []


def test_an_agent_that_reports_its_node_as_not_ready_still_runs():
    assert old_processes([], [node(OLD_AGENT, ready="False")]) == ["n1"]


async def test_the_server_refuses_a_swap_before_any_node_hears_of_it():
    async with swap_world() as world:
        await world.add_node("old", version=OLD_AGENT)
        with pytest.raises(SwapRefused, match=f"{REFUSAL}old: upgrade the cluster to 0.5.0 first.*nothing was changed"):
            await run_swap(world.client, ROUTED)
        assert world.stages == []


async def test_the_plan_of_a_swap_refuses_an_old_server_without_asking_it_for_a_dry_run():
    async with swap_world() as world:
        await world.stop("controller")
        server = IdentityLease(world.client, "old", "192.0.2.1")
        server.report(version="0.4.0")
        await server.renew(10)
        (refusal,) = (await plan_next_swap(world.client, ROUTED, is_dry_run=True)).refusals
        assert refusal.startswith(f"{REFUSAL}server 192.0.2.1: ")
        assert not (await world.client.list(BACKEND_SWAPS)).items


def test_cluster_upgrade_names_the_hosts_whose_units_run_an_old_release():
    def host(name, **units):
        return SimpleNamespace(name=name, facts=SimpleNamespace(units=units))

    current = host("a", server="0.5.0-0123456789ab", agent=f"{VERSION}-0123456789ab")
    require_supported([current, host("by hand", agent="")], "upgrade")
    with pytest.raises(Refused, match=f"{REFUSAL}b: run `moorings cluster upgrade` with moorings 0.5.0 first"):
        require_supported([current, host("b", agent="0.4.0-0123456789ab")], "upgrade")


def test_install_takes_a_service_as_running_only_while_its_port_is_open():
    with socket.socket() as service:
        service.bind(("127.0.0.1", 0))
        port = service.getsockname()[1]
        assert not install_checks._is_listening(port)
        service.listen()
        assert install_checks._is_listening(port)
