"""Node status updates: no unnecessary writes, as each one wakes all watchers of nodes."""

import asyncio

import pytest

from moorings_core.base import problems
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import CONFIG_MAPS, EVENTS, LEASES, NODES
from moorings_core.kubernetes.api.bootstrap import create_missing
from moorings_core.kubernetes.kubelet import node_events
from moorings_core.kubernetes.kubelet import node_status as nodes
from moorings_core.kubernetes.kubelet.node_status import NodeFacts, NodeStatus
from moorings_core.ports.cluster import Timing
from moorings_core.ports.runtime import Conditions, RuntimeUnreachable
from moorings_core.swaps.stored_file import edit_file
from moorings_testing import config_map, until
from moorings_testing.contracts.node_client import NodeClient


class Runtime:
    """A runtime that is well unless told otherwise."""

    problem, away = "", False

    async def version(self):
        return "containerd", "1.6"

    async def conditions(self):
        if self.away:
            raise RuntimeUnreachable("UNAVAILABLE", "no socket")
        return Conditions(not self.problem, True, self.problem)


@pytest.fixture
def client(api):
    return api.client


@pytest.fixture
async def status(client, tmp_path):
    return await registered(client, tmp_path, "192.0.2.1")


async def registered(client, root, *addresses):
    status = NodeStatus(client, NodeFacts("n", addresses, {}, root), Runtime(), Timing(), lambda: "", EventRecorder(client, "kubelet", "n"))
    await status.register()
    return status


async def ready(client):
    return next(c["status"] for c in (await client.get(NODES, "n"))["status"]["conditions"] if c["type"] == "Ready")


async def addresses(client):
    return [(a["type"], a["address"]) for a in (await client.get(NODES, "n"))["status"]["addresses"]]


async def items(client, resource, namespace):
    return (await client.list(resource, namespace)).items


async def version(client):
    return (await client.get(NODES, "n"))["metadata"]["resourceVersion"]


async def add(client, field, entry):
    await client.patch(NODES, "n", "", {"status": {field: [entry]}}, type="strategic", subresource="status")


async def test_a_node_that_stays_as_it_is_is_written_once(client, status):
    await status.report()
    await add(client, "conditions", {"type": "Odd", "status": "False"})
    await add(client, "addresses", {"type": "ExternalIP", "address": "198.51.100.1"})
    before = await version(client)
    await status.report(ask=True)
    assert (await ready(client), await version(client)) == ("True", before), "what others add is theirs"


async def test_node_status_changed_by_others_is_restored(client, status):
    await status.report()
    await add(client, "conditions", {"type": "Ready", "status": "Unknown"})
    await status.report(ask=True)
    assert await ready(client) == "True"


async def test_extended_resources_that_others_advertise_can_be_allocated(client, status):
    """Source: "Advertise Extended Resources for a Node" in Kubernetes' documentation."""

    async def after(amount):
        await client.patch(NODES, "n", "", {"status": {"capacity": {"example.com/dongle": amount}}}, subresource="status")
        await status.report(ask=True)
        return (await client.get(NODES, "n"))["status"]["allocatable"].get("example.com/dongle")

    await status.report()
    assert [await after(amount) for amount in ("4", "2", None)] == ["4", "2", None]
    before = await version(client)
    await status.report(ask=True)
    assert await version(client) == before


async def test_a_change_is_written_at_once_and_the_whole_now_and_then(client, status, monkeypatch):
    await status.report()
    monkeypatch.setattr(Runtime, "problem", "no socket")
    await status.report()
    assert await ready(client) == "False"
    before = await version(client)
    await status.report()
    assert await version(client) == before
    monkeypatch.setattr(nodes, "REPORT_SECONDS", 0)
    monkeypatch.setattr(
        nodes, "_condition", lambda kind, value, *_: {"type": kind, "status": str(value), "lastHeartbeatTime": "2026-01-01T00:00:00Z"}
    )
    await status.report()
    assert await version(client) != before


async def test_a_runtime_that_is_restarted_leaves_its_node_ready_and_one_that_stays_away_does_not(client, status, monkeypatch):
    await status.report()
    monkeypatch.setattr(Runtime, "away", True)
    await status.report()
    assert await ready(client) == "True"
    monkeypatch.setattr(nodes, "SILENCE_SECONDS", 0)
    await status.report()
    assert await ready(client) == "False"


async def test_a_node_with_addresses_of_both_families_becomes_ready(client, tmp_path):
    status = await registered(client, tmp_path, "192.0.2.1", "2001:db8::1")
    await status.report()
    own = [("InternalIP", "192.0.2.1"), ("InternalIP", "2001:db8::1"), ("Hostname", "n")]
    assert (await ready(client), await addresses(client)) == ("True", own)


async def test_a_node_that_has_other_addresses_after_a_restart_keeps_those_that_a_cloud_controller_added(client, tmp_path, status):
    await status.report()
    await add(client, "addresses", {"type": "ExternalIP", "address": "198.51.100.1"})
    await (await registered(client, tmp_path, "192.0.2.2", "2001:db8::1")).report()
    own = [("InternalIP", "192.0.2.2"), ("InternalIP", "2001:db8::1"), ("Hostname", "n")]
    assert await addresses(client) == [*own, ("ExternalIP", "198.51.100.1")]


async def test_a_node_that_awaits_its_cloud_registers_with_the_taint_and_its_own_addresses(client, tmp_path):
    """Source: upstream's kubelet with --cloud-provider=external and --node-ip."""
    facts = NodeFacts("n", ("192.0.2.1", "2001:db8::1"), {}, tmp_path, awaits_cloud=True)
    node = await NodeStatus(client, facts, Runtime(), Timing(), lambda: "", EventRecorder(client, "kubelet", "n")).register()
    assert {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"} in node["spec"]["taints"]
    assert node["metadata"]["annotations"]["alpha.kubernetes.io/provided-node-ip"] == "192.0.2.1,2001:db8::1"


async def test_the_lease_goes_with_its_node(client, status):
    running = asyncio.create_task(status.run())
    leases = await until(lambda: items(client, LEASES, "kube-node-lease"))
    running.cancel()
    [owner] = leases[0]["metadata"]["ownerReferences"]
    assert owner == {"apiVersion": "v1", "kind": "Node", "name": "n", "uid": (await client.get(NODES, "n"))["metadata"]["uid"]}


async def test_a_renewal_without_an_answer_does_not_hold_up_the_next(client, tmp_path, monkeypatch):
    timing = Timing(lease_duration=1, lease_renew=0.01)
    status = NodeStatus(client, NodeFacts("n", (), {}, tmp_path), Runtime(), timing, str, EventRecorder(client, "kubelet", "n"))
    await status.register()

    async def lost_in_a_partition(*words):
        monkeypatch.undo()
        await asyncio.Future()

    monkeypatch.setattr(client, "patch", lost_in_a_partition)
    renewing = asyncio.create_task(status._renew())
    try:
        await until(lambda: items(client, LEASES, "kube-node-lease"), "the node has a Lease")
    finally:
        renewing.cancel()


async def test_what_changes_of_a_node_is_recorded(client, tmp_path, monkeypatch):
    events = EventRecorder(client, "kubelet", "n")
    status = NodeStatus(client, NodeFacts("n", ("192.0.2.1",), {}, tmp_path), Runtime(), Timing(), lambda: "", events)
    await status.register()
    writing = asyncio.create_task(events.run())
    await status.report()
    monkeypatch.setattr(Runtime, "problem", "no socket")
    await status.report()
    await client.patch(NODES, "n", "", {"spec": {"unschedulable": True}})
    await status.report(ask=True)
    await events.flush()
    writing.cancel()
    found = await items(client, EVENTS, "default")
    assert [e["reason"] for e in found] == ["NodeNotReady", "NodeNotSchedulable"]
    assert {e["involvedObject"]["uid"] for e in found} == {(await client.get(NODES, "n"))["metadata"]["uid"]}


def test_a_reboot_is_recorded():
    known = {"nodeInfo": {"bootID": "a"}}
    [event] = node_events.changes("n", known, {"conditions": [], "nodeInfo": {"bootID": "b"}})
    assert event == ("Warning", "Rebooted", "Node n has been rebooted, boot id: b")


async def test_a_deleted_node_comes_back_only_with_a_new_agent(client, status, tmp_path):
    await client.delete(NODES, "n")
    await status.report()
    await status.report(ask=True)
    await status._renew_once()
    assert await items(client, NODES, "") == await items(client, LEASES, "kube-node-lease") == []
    await (await registered(client, tmp_path, "192.0.2.1")).report()
    assert await ready(client) == "True"


async def test_an_agent_serves_a_node_that_an_administrator_creates_again(client, status):
    await client.delete(NODES, "n")
    await status.report(ask=True)
    await client.create(NODES, {"metadata": {"name": "n"}})
    await status.report(ask=True)
    await status._renew_once()
    assert (await ready(client), len(await items(client, LEASES, "kube-node-lease"))) == ("True", 1)


async def test_an_agent_starts_although_a_new_label_is_refused(api, status, tmp_path):
    await create_missing(api.client, [(CONFIG_MAPS, config_map("moorings", namespace="kube-system"))])
    await edit_file(api.client, lambda _: "gateway: {backend: haproxy, parameters: {nodeSelector: {edge: a}}}")
    own = NodeClient(api, "n")
    facts = NodeFacts("n", ("192.0.2.1",), {"edge": "a"}, tmp_path)
    node = await NodeStatus(own, facts, Runtime(), Timing(), lambda: "", EventRecorder(own, "kubelet", "n")).register()
    problem = problems.current()["labels"]
    problems.clear("labels")
    assert "edge" not in node["metadata"]["labels"] and "kubectl label" in problem


async def test_a_new_node_gets_its_taints_and_any_node_a_provider_id_that_it_lacks(client, tmp_path):
    async def register(**flags):
        facts = NodeFacts("n", ("192.0.2.1",), {}, tmp_path, **flags)
        return (await NodeStatus(client, facts, Runtime(), Timing(), str, EventRecorder(client, "kubelet")).register())["spec"]

    taint = {"key": "gpu", "value": "true", "effect": "NoSchedule"}
    assert taint in (await register(taints=[taint]))["taints"]
    spec = await register(provider_id="gce://p/z/a")
    assert taint in spec["taints"] and spec["providerID"] == "gce://p/z/a"
    assert (await register(provider_id="gce://p/z/b"))["providerID"] == "gce://p/z/a"
