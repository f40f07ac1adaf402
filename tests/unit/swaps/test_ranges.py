"""What the plan of a change of the ranges names and refuses, and what the API lets happen to Nodes and Services."""

import asyncio
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials
from moorings_core.client.resources import CONFIG_MAPS, NODES, SERVICE_CIDRS, SERVICES
from moorings_core.config import load_text
from moorings_core.config.range_record import RECORD, RETIRED, encode, encode_retired, recorded_ranges, service_cidr_objects
from moorings_core.health.range_findings import pod_ranges, service_ranges
from moorings_core.ports.cluster import NetworkConfig
from moorings_core.ports.errors import Invalid
from moorings_core.ports.ranges import STANDBY_RANGES, ClusterRanges, RangeFeed, RetiredRange, routed_ranges
from moorings_core.swaps.choice import RANGES, Section, config_of
from moorings_core.swaps.ranges import host_routes, refusals
from moorings_core.swaps.ranges import service_ranges as services
from moorings_core.swaps.ranges.change import RangeChange, ranges_of
from moorings_core.swaps.ranges.host_routes import collisions
from moorings_core.swaps.ranges.mentions import mention_in
from moorings_core.swaps.ranges.node_ranges import exchange
from moorings_testing import in_memory_api, until

OLD = "10.64.0.0/16"
NEW = "10.70.0.0/16"
FIRST = "10.96.0.0/16"
SIX = "fd96::/112"
PRESENT = ClusterRanges((OLD,), (FIRST,))
REPLACED = f"podCIDRs: [{NEW}]"
DUAL = f"podCIDRs: [{OLD}, 'fd70::/56']"
ROUTED = "backend: underlay, parameters: {outside: true}"


def node(name="n1", cidr="10.64.0.0/24", ready="True", version="v1.37.0+moorings.0.5.0"):
    status = {"nodeInfo": {"kubeletVersion": version}}
    status |= {"conditions": [{"type": "Ready", "status": ready}], "addresses": [{"type": "InternalIP", "address": "192.0.2.1"}]}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "spec": {"podCIDRs": [cidr]}, "status": status}


def obstacles(text, nodes):
    config = config_of(text)
    change = RangeChange(PRESENT, ranges_of(Section(RANGES).read(text)))
    found = [*refusals.of_ranges(change, config, [FIRST]), *refusals.of_nodes(change, config, nodes)]
    return "\n".join([*found, *refusals.of_platform(change, config, moves_pods=change.moves_pods(nodes))])


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (f"network: {{podCIDRs: {[f'10.{number}.0.0/16' for number in range(33)]}}}", "at most 32"),
        (f"network: {{podCIDRs: [{OLD}, 10.64.0.0/15]}}", "keep only the larger one"),
        (f"network: {{podCIDRs: [{OLD}, {OLD}]}}", "twice"),
        (f"network: {{podCIDRs: [{OLD}, 10.85.0.0/30]}}", "smaller than a node's part"),
        ("network: {podCIDRs: [169.254.0.0/16]}", "which no node forwards"),
        (f"services: {{CIDRs: [{FIRST}, 239.0.0.0/24]}}", "which no node forwards"),
        ("network: {podCIDRs: [10.96.8.0/22]}", "which Services use"),
        ("network: {podCIDRs: [192.0.0.0/16]}", "n1 (192.0.2.1)"),
        ("network: {podCIDRs: [10.70.0.0/24]}", "for 1 of the 2 nodes"),
        (f"network: {{podCIDRs: ['fd70::/56', {OLD}]}}", "same IP family"),
        (f"network: {{{DUAL}}}", "have no IPv6 InternalIP"),
        ("services: {CIDRs: [10.97.0.0/16]}", "has to stay first"),
        (f"services: {{CIDRs: [{FIRST}, 10.64.8.0/24]}}", "which pods use"),
        (f"services: {{CIDRs: [{FIRST}, '{SIX}']}}", "pods none"),
        (f"network: {{{REPLACED}}}\ncloud: {{backend: metal, parameters: {{pools: [10.70.1.0/28]}}}}", "which load balancers"),
        (f"network: {{{REPLACED}, backend: external}}", "another CNI plugin"),
        (f"network: {{{REPLACED}}}\nservices: {{backend: external}}", "another service proxy"),
        (f"network: {{{REPLACED}, allocateNodeCIDRs: false}}", "only get further ranges"),
        (f"network: {{{REPLACED}}}\ncloud: {{backend: gce, parameters: {{podRange: pods}}}}", "from its subnet"),
        (f"network: {{{REPLACED}}}\ncloud: {{backend: aws, parameters: {{routes: prefixes}}}}", "from its subnet"),
        (f"network: {{{DUAL}, {ROUTED}}}\ncloud: {{backend: aws}}", "while aws routes the pods"),
        (f"network: {{{REPLACED}, {ROUTED}}}\nmachines: {{pools: [{{name: work, count: 2}}]}}", "firewall of `machines`"),
    ],
)
def test_a_file_is_refused(text, words):
    assert words in obstacles(text, [node(), node("n2", "10.64.1.0/24")])


@pytest.mark.parametrize("pods", [NEW, f"{OLD}, {NEW}", "10.64.0.0/15", "10.64.0.0/17"])
def test_a_range_can_be_replaced_added_enlarged_and_narrowed(pods):
    assert obstacles(f"network: {{podCIDRs: [{pods}]}}", [node()]) == ""


def test_nodes_that_cannot_follow_are_named():
    nodes = [node("away", ready="Unknown"), node("foreign", version="v1.37.0")]
    found = obstacles(f"network: {{{REPLACED}}}", nodes)
    assert "away are not Ready" in found and "runs on foreign" in found
    assert obstacles(f"network: {{podCIDRs: [{OLD}, {NEW}]}}", nodes[:1]) == ""


def test_nodes_that_need_the_new_range_have_to_come_after_it():
    stored = load_text("network: {podCIDRs: [10.64.0.0/23]}\nlab: {nodes: [{name: server, roles: [server]}, {count: 2}]}")
    wanted = load_text(f"network: {{{REPLACED}}}\nlab: {{nodes: [{{name: server, roles: [server]}}, {{count: 3}}]}}")
    assert "room for 2 of the 3 nodes" in "".join(refusals.of_new_nodes(stored, wanted))
    assert not list(refusals.of_new_nodes(replace(stored, network=NetworkConfig()), wanted))


@pytest.mark.parametrize(
    ("wanted", "tree", "expected"),
    [
        ([NEW], {"from": [{"ipBlock": {"cidr": "0.0.0.0/0", "except": ["10.64.3.0/24"]}}]}, (["10.64.3.0/24"], False)),
        ([NEW], [{"cidr": "10.70.0.0/15"}, {"cidr": "10.64.0.0/15", "except": [OLD]}], (["10.64.0.0/15", "10.70.0.0/15", OLD], False)),
        ([NEW], {"cidr": "0.0.0.0/0", "except": [OLD, NEW]}, ([OLD, NEW], True)),
        ([NEW], ["10.70.1.0/24"], (["10.70.1.0/24"], False)),
        ([NEW], [OLD, NEW], ([OLD, NEW], True)),
        ([NEW], "allow 10.64.0.7;", (["10.64.0.7/32"], False)),
        ([NEW], ["10.0.0.0/8", "110.64.0.0/16", "192.0.2.0/24", "fd00::/8", "12:30:00"], None),
        ([OLD, NEW], [OLD], ([OLD], False)),
        ([OLD, "fd70::/56"], ["0.0.0.0/0"], (["0.0.0.0/0"], False)),
        ([OLD, "fd70::/56"], ["192.0.2.0/24"], None),
    ],
)
def test_mentions(wanted, tree, expected):
    assert mention_in(tree, RangeChange(PRESENT, ClusterRanges(tuple(wanted), (FIRST,)))) == expected


@pytest.mark.parametrize(
    ("present", "unused"), [([OLD], ["10.66.0.0/15"]), ([OLD, "10.66.0.0/16"], ["10.65.0.0/16"]), (["10.64.0.0/15", "10.66.0.0/15"], [])]
)
def test_probes_try_the_new_part_of_an_enlarged_range(present, unused):
    assert RangeChange(ClusterRanges(tuple(present), (FIRST,)), ClusterRanges(("10.64.0.0/14",), (FIRST,))).unused_pods == unused


def test_only_routes_that_a_new_range_would_hide_collide():
    assert not list(collisions([NEW, "10.64.0.0/15"], [OLD], {"10.0.0.0/8": "eth0", "10.64.1.0/24": "vxlan"}))
    assert "is a part of its route to 10.68.0.0/14 on tun0" in "".join(collisions([NEW], [OLD], {"10.68.0.0/14": "tun0"}))


async def test_a_range_may_not_hide_the_address_at_which_a_node_reaches_the_api(monkeypatch):
    monkeypatch.setattr(host_routes, "read_routes", dict)
    monkeypatch.setattr(host_routes, "all_of", AsyncMock(return_value=[]))
    client = HttpClient(Credentials("https://10.70.0.9:6443"))
    found = await host_routes.first_collision(client, RangeChange(PRESENT, ClusterRanges((OLD, NEW), (FIRST,))))
    assert "10.70.0.9 on the way to the API" in found


def test_status_warns_when_a_fifth_is_left():
    network = NetworkConfig(pod_cidrs=("10.64.0.0/21",))
    nodes = [node(f"n{number}", f"10.64.{number}.0/24") for number in range(7)]
    assert not list(pod_ranges(network, nodes[:6], [FIRST]))
    (warning,) = pod_ranges(network, nodes, [FIRST])
    assert "1 of 8" in warning.text and not warning.is_error
    taken = [{"spec": {"clusterIPs": [f"10.96.0.{number}"]}} for number in range(1, 13)]
    assert not list(service_ranges(service_cidr_objects(["10.96.0.0/28"]), taken[:11]))
    assert "2 of 14" in next(service_ranges(service_cidr_objects(["10.96.0.0/28"]), taken)).text


@pytest.mark.parametrize("text", ["{", "[]", '{"pods": []}', encode(ClusterRanges(("10.64.0.1/16",), (FIRST,)))])
def test_a_damaged_record_counts_as_absent(text):
    assert recorded_ranges({"metadata": {"annotations": {RECORD: text}}}) is None


def test_a_range_that_pods_have_left_stays_retired_for_a_time_also_across_further_swaps():
    retired = replace(PRESENT, pods=(NEW,), standby_pods=(OLD,)).retired_beside([NEW], 1000)
    assert retired == (RetiredRange(OLD, 1960),)
    replaced = replace(PRESENT, pods=(NEW,), retired=retired)
    assert recorded_ranges({"metadata": {"annotations": {RECORD: encode(replaced), RETIRED: encode_retired(retired)}}}) == replaced
    assert (replaced.retired_at(1925), replaced.retired_at(1960)) == (retired, ())
    assert replaced.retired_beside([NEW], 1500) == retired
    assert replaced.retired_beside(["10.80.0.0/16"], 1500) == (*retired, RetiredRange(NEW, 2460))
    assert replaced.retired_beside(["10.80.0.0/16"], 2000) == (RetiredRange(NEW, 2960),)
    probed = replace(replaced, standby_pods=("10.80.0.0/16", "10.80.0.0/15"))
    assert probed.retired_beside([NEW], 2000, unused=["10.80.0.0/15"]) == (RetiredRange("10.80.0.0/16", 2960),)
    assert replaced.retired_beside([NEW, "10.64.0.0/15"], 1500) == ()


@pytest.mark.parametrize(
    "text", ["{", "7", '["10.64.0.0/16"]', '[{"cidr": "drop", "until": 1}]', '[{"cidr": "10.0.0.0/8", "until": 1e999}]']
)
def test_damaged_retired_ranges_leave_the_record_whole(text):
    assert recorded_ranges({"metadata": {"annotations": {RECORD: encode(PRESENT), RETIRED: text}}}) == PRESENT


async def test_a_follower_lags_until_it_has_adopted_the_newest_ranges():
    feed = RangeFeed()
    turns = asyncio.Queue()
    following = asyncio.create_task(feed.follow("proxy", turns.get))
    await until(lambda: feed.followers and not feed.lagging)
    feed.publish(PRESENT)
    await asyncio.sleep(0)
    feed.publish(replace(PRESENT, standby_pods=(NEW,)))
    turns.put_nowait(None)
    await until(turns.empty)
    assert feed.lagging == {"proxy"}
    turns.put_nowait(None)
    await until(lambda: not feed.lagging)
    following.cancel()


async def test_a_nodes_ranges_change_only_by_an_exchange_with_its_standby_ranges():
    async with in_memory_api() as api:
        client = api.client
        own = await client.create(NODES, node())
        assert exchange(own, [NEW]) is None
        own = await client.patch(NODES, "n1", "", {"metadata": {"annotations": {STANDBY_RANGES: "10.70.0.0/24"}}})
        for cidr in ("10.70.0.0/24", "10.71.0.0/24"):
            with pytest.raises(Invalid, match="may not change podCIDR"):
                await client.patch(NODES, "n1", "", {"spec": {"podCIDR": cidr, "podCIDRs": [cidr]}})
        own = await client.patch(NODES, "n1", "", exchange(own, [NEW]))
        assert (own["spec"]["podCIDR"], routed_ranges(own)) == ("10.70.0.0/24", ["10.70.0.0/24", "10.64.0.0/24"])


async def test_a_rollback_returns_a_services_second_address():
    async with in_memory_api() as api:
        client = api.client
        await client.create(CONFIG_MAPS, {"metadata": {"name": "moorings", "namespace": "kube-system"}})

        async def record(*cidrs):
            annotations = {RECORD: encode(ClusterRanges((OLD,), cidrs))}
            await client.patch(CONFIG_MAPS, "moorings", "kube-system", {"metadata": {"annotations": annotations}})

        async def spec_of(name):
            return (await client.get(SERVICES, name, "default"))["spec"]

        spec = {"ipFamilyPolicy": "PreferDualStack", "selector": {"app": "web"}, "ports": [{"port": 80}]}
        for name, more in (("web", {}), ("headless", {"clusterIP": "None"})):
            await client.create(SERVICES, {"metadata": {"name": name, "namespace": "default"}, "spec": spec | more})
        await services.add_service_cidrs(client, [FIRST, SIX])
        await record(FIRST, SIX)
        await services.add_second_addresses(client, [FIRST, SIX])
        both = await spec_of("web"), await spec_of("headless")
        assert [each["ipFamilies"] for each in both] == [["IPv4", "IPv6"]] * 2

        await record(FIRST)
        await services.drop_second_addresses(client, [FIRST])
        assert await spec_of("web") == both[0] | {"ipFamilies": ["IPv4"], "clusterIPs": both[0]["clusterIPs"][:1]}
        assert await spec_of("headless") == both[1] | {"ipFamilies": ["IPv4"]}

        await record(FIRST, SIX)
        await services.add_second_addresses(client, [FIRST, SIX])
        assert (await spec_of("web"), await spec_of("headless")) == both
        assert [each["spec"]["cidrs"] for each in (await client.list(SERVICE_CIDRS)).items] == [[FIRST, SIX]]
