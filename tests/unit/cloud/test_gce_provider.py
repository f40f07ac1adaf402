"""The provider for Compute Engine with Google's own client, against the double of the API: changes, failures and crashes."""

from __future__ import annotations

import asyncio
import copy
import itertools

import pytest

from moorings_cloud.engine.errors import AccessDenied, CloudError, ForeignResource, InvalidConfiguration, OutcomeUnknown, QuotaExceeded
from moorings_cloud.engine.intents import Intent, NoIntents
from moorings_cloud.engine.members import MemberChange
from moorings_cloud.engine.model import Resource
from moorings_cloud.engine.stacks import StackError, Stacks
from moorings_cloud.gce import create_provider
from moorings_labs.clouds.gce import FOREVER, GceDouble, GceError

from .gce_objects import CLUSTER, INTERNAL, PROJECT, REGION, SETTINGS, ZONE, node, port, service, view

pytestmark = pytest.mark.slow

STACK = "default/web"
KINDS = ("forwardingRules", "backendServices", "healthChecks", "firewalls", "instanceGroups", "addresses", "routes")
LOCAL = {"externalTrafficPolicy": "Local", "healthCheckNodePort": 30123}


TOKEN = "0123456789abcdef0123456789abcdef"
FIREWALL = Resource(
    "firewall", "k8s-late", STACK, {"network": SETTINGS.network, "priority": 1000, "allowed": ["TCP:80"], "sourceRanges": ["192.0.2.0/24"]}
)


class Killed(BaseException):
    """Stands for the end of the process."""


class Intents:
    """Intents that outlive a process."""

    def __init__(self):
        self.noted = {}

    async def pending(self):
        return list(self.noted.values())

    async def note(self, intents):
        self.noted |= {each.token: each for each in intents}

    async def remove(self, intents):
        for each in intents:
            self.noted.pop(each.token, None)


class Cluster:
    """A controller without Kubernetes: it brings what a Service shares, then its load balancer, to what they should be."""

    def __init__(self, double, cluster=CLUSTER, intents=None, **parameters):
        given = {"project": PROJECT, "region": REGION, "endpoint": double.url, "callsPerSecond": 10_000}
        self.double, self.cluster = double, cluster
        self.provider = create_provider(given | parameters, cluster=cluster)
        self.stacks = Stacks(self.provider, intents or NoIntents())
        self.nodes = [node("n1"), node("n2", "europe-west4-b")]

    async def start(self):
        await self.stacks.start()
        return self

    async def view(self):
        return view(*self.nodes, facts=await self.stacks.call(self.provider.read_facts), cluster=self.cluster)

    async def apply(self, *services):
        """Return the addresses of the last Service."""
        seen = await self.view()
        await self.stacks.apply("cluster", self.provider.shared(services, seen))
        observed = ()
        for each in services:
            observed = await self.stacks.apply(f"default/{each['metadata']['name']}", self.provider.load_balancer(each, seen))
        return [entry["ip"] for entry in self.provider.ingress(services[-1], observed)] if services else []

    async def delete(self):
        for stack in sorted(self.stacks.inventory.stacks, key=lambda name: name == "cluster"):
            await self.stacks.apply(stack, [])

    async def changes(self, *services):
        """Return what would be done after all has been read again."""
        await self.stacks.refresh()
        seen = await self.view()
        steps = self.stacks.plan("cluster", self.provider.shared(services, seen))
        return steps + [step for each in services for step in self.stacks.plan(STACK, self.provider.load_balancer(each, seen))]


@pytest.fixture
def double():
    with GceDouble(check_answers=True) as running:
        for name, zone in (("n1", ZONE), ("n2", "europe-west4-b"), ("n3", ZONE)):
            running.add_instance(name, zone)
        yield running


@pytest.fixture
async def cluster(double):
    found = await Cluster(double).start()
    yield found
    found.stacks.close()


def rules(double):
    """Return all forwarding rules as "TCP 80,443"."""
    found = [
        (each["IPProtocol"], each.get("portRange") or ",".join(sorted(each.get("ports", ["all"]))))
        for each in double.list("forwardingRules")
    ]
    return sorted(" ".join(each) for each in found)


def left(double):
    return {kind: [each["name"] for each in double.list(kind)] for kind in KINDS if double.list(kind)}


def count(double, collection):
    return sum(call.method.startswith(collection) for call in double.calls)


async def test_load_balancer_made_and_deleted(double, cluster):
    (address,) = await cluster.apply(service())
    (rule,) = double.list("forwardingRules")
    (firewall,) = [each for each in double.list("firewalls") if each.get("destinationRanges")]
    (backend,) = double.list("backendServices")
    assert (rule["IPAddress"], rule["ports"], firewall["destinationRanges"]) == (address, ["80"], [f"{address}/32"])
    assert firewall["allowed"] == [{"IPProtocol": "tcp", "ports": ["80"]}]
    assert sorted(each["group"].split("/zones/")[1].split("/")[0] for each in backend["backends"]) == [ZONE, "europe-west4-b"]
    assert await cluster.changes(service()) == []
    await cluster.delete()
    assert left(double) == {}


async def test_calls_for_one_service_are_few_and_none_without_a_change(double, cluster):
    double.calls.clear()
    await cluster.apply(service())
    made = len(double.calls)
    double.calls.clear()
    await cluster.apply(service())
    assert {call.method for call in double.calls} == {"addresses.list", "subnetworks.list"}, "facts are read, nothing else"
    double.calls.clear()
    await cluster.delete()
    assert (made, len(double.calls)) == (2 + 4 + 2 + 4, 3 + 4), "facts; groups with machines; health check and firewall; the Service's own"


CHANGES = {
    "ports": ({"ports": [port(80), port(443)]}, {}, ["TCP 443,80"]),
    "protocols": ({"ports": [port(80), port(53, "UDP")]}, {}, ["TCP 80", "UDP 53"]),
    "many ports": ({"ports": [port(80), *map(port, range(7000, 7008))]}, {}, ["TCP 7000-7007", "TCP 80"]),
    "policy": (LOCAL, {}, None),
    "sources": ({"loadBalancerSourceRanges": ["192.0.2.0/24"]}, {}, None),
    "affinity": ({"sessionAffinity": "ClientIP"}, {}, None),
    "labels": ({}, {"cloud.google.com/load-balancer-resource-labels": "team=a"}, None),
    "draining": ({}, {"networking.gke.io/connection-draining-timeout": "2m"}, None),
    "tier": ({}, {"cloud.google.com/network-tier": "Standard"}, None),
    "internal": ({}, INTERNAL, ["L3_DEFAULT all"]),
}


@pytest.mark.parametrize(("spec", "notes", "expected"), CHANGES.values(), ids=CHANGES)
async def test_changes_are_made_and_taken_back(double, cluster, spec, notes, expected):
    first = await cluster.apply(service())
    changed = service(annotations=notes, **spec)
    second = await cluster.apply(changed)
    assert (first == second) is (notes is not INTERNAL and "cloud.google.com/network-tier" not in notes), "an address stays where it can"
    assert expected is None or rules(double) == expected
    assert await cluster.changes(changed) == []
    await cluster.apply(service())
    assert rules(double) == ["TCP 80"]
    assert await cluster.changes(service()) == []
    await cluster.delete()
    assert left(double) == {}


async def test_case_01_answers_that_are_lost_make_nothing_twice(double, cluster):
    """The connection breaks after every single write has taken effect."""
    lost = set()

    def lose(call):
        if call.writes and (call.method, call.path) not in lost:
            lost.add((call.method, call.path))
            call.lose_answer = True

    double.on_call = lose
    await cluster.apply(service(80, port(53, "UDP")))
    assert len(double.list("forwardingRules")) == 2 and not double.list("addresses")
    assert await cluster.changes(service(80, port(53, "UDP"))) == []
    await cluster.delete()
    assert left(double) == {} and len(lost) > 15


@pytest.mark.parametrize(("seconds", "every"), [(0.0, 1), (0.02, 4)], ids=["after calls", "while operations run"])
async def test_case_02_a_crash_after_every_call_ends_in_the_same_state(seconds, every):
    """A process ends after each write of a scenario; another one goes on with what it finds."""
    states = [[service()], [service(80, port(53, "UDP"), **LOCAL)], [service(443)], []]

    async def play(crash):
        intents = Intents()
        with GceDouble(operation_seconds=seconds) as double:
            for name, zone in (("n1", ZONE), ("n2", "europe-west4-b")):
                double.add_instance(name, zone)
            seen = []
            for services in states:
                while not await attempt(double, services, crash, intents):
                    pass
                seen.append((rules(double), {kind: len(names) for kind, names in left(double).items()}))
            return seen

    async def attempt(double, services, crash, intents):
        cluster = Cluster(double, intents=intents)
        api, dead = cluster.provider._api, False

        def call(*args, **kwargs):
            nonlocal dead
            if not dead and crash and len(double.writes()) >= crash[0]:
                dead, _ = True, crash.pop()
            if dead:
                raise Killed
            return original(*args, **kwargs)

        original, api._repeated = api._repeated, call
        try:
            await cluster.start()
            await (cluster.apply(*services) if services else cluster.delete())
        except (BaseExceptionGroup, Killed):
            return False
        finally:
            cluster.stacks.close()
        return True

    reference = await play([])
    assert reference[-1] == ([], {})
    for number in itertools.count(1, every):
        crash = [number]
        assert await play(crash) == reference, f"crash after write {number}"
        if crash:  # the scenario ended before
            break
    assert number > 20


async def test_case_03_a_service_that_is_deleted_while_its_load_balancer_is_made_leaves_nothing(double, cluster):
    double.operation_seconds = FOREVER
    making = asyncio.create_task(cluster.apply(service()))
    while not double.writes():
        await asyncio.sleep(0.01)
    double.operation_seconds = 0.0
    double.finish_operations()
    await making
    await cluster.delete()
    assert left(double) == {}


@pytest.mark.parametrize("quota", ["FORWARDING_RULES", "FIREWALLS", "BACKEND_SERVICES"])
async def test_case_04_a_quota_that_is_reached_keeps_nothing_from_being_deleted(double, cluster, quota):
    double.limits[quota] = 1
    double.add("global/firewalls", name="theirs", allowed=[{"IPProtocol": "tcp"}], network="global/networks/default")
    double.limits[quota] = 1 if quota != "FIREWALLS" else 2
    obj = service(80, port(53, "UDP")) if quota == "FORWARDING_RULES" else service()
    if quota == "BACKEND_SERVICES":
        await cluster.apply(service(name="other", uid="other"))
    with pytest.raises(StackError) as raised:
        await cluster.apply(*([service(name="other", uid="other")] if quota == "BACKEND_SERVICES" else []), obj)
    assert any(isinstance(error, QuotaExceeded) for error in raised.value.errors)
    await cluster.delete()
    assert left(double) == {"firewalls": ["theirs"]}


async def test_case_05_what_was_just_made_and_is_not_listed_yet_is_not_made_again(double, cluster):
    await cluster.apply(service())
    for kind in cluster.provider.types.values():
        kind.list = list
    double.calls.clear()
    assert await cluster.changes(service()) == []
    assert not double.writes()


async def test_case_09_cluster_to_local_has_the_new_health_check_before_the_old_one_goes(double, cluster):
    await cluster.apply(service())
    double.calls.clear()
    await cluster.apply(service(**LOCAL))
    assert [call.method for call in double.writes()] == ["regionHealthChecks.insert", "regionBackendServices.patch"]
    double.calls.clear()
    await cluster.apply(service())
    assert [call.method for call in double.writes()] == ["regionBackendServices.patch", "regionHealthChecks.delete"]


async def test_case_10_another_port_set_keeps_the_address_and_never_leaves_it_without_a_rule(double, cluster):
    before = await cluster.apply(service())
    fewest = []
    double.on_call = lambda call: fewest.append(len(double.list("forwardingRules")))
    assert await cluster.apply(service(80, 443, port(443, "UDP"))) == before
    assert min(fewest) == 1 and double.list("addresses") == []


async def test_case_11_what_was_changed_by_hand_is_mended_and_other_fields_stay(double, cluster):
    (address,) = await cluster.apply(service())
    (path,) = [f"global/firewalls/{each['name']}" for each in double.list("firewalls") if each.get("destinationRanges")]
    (rule,) = double.list("forwardingRules")
    with double.cloud.operations.changed:
        double.cloud.put(path, double.get(path) | {"allowed": [{"IPProtocol": "tcp", "ports": ["22"]}], "logConfig": {"enable": True}})
    assert [(step.verb, step.fields) for step in await cluster.changes(service())] == [("update", ("allowed",))]
    await cluster.apply(service())
    assert (double.get(path)["allowed"], double.get(path)["logConfig"]) == ([{"IPProtocol": "tcp", "ports": ["80"]}], {"enable": True})
    double.remove(f"regions/{REGION}/forwardingRules/{rule['name']}")
    cluster.stacks.inventory._written.clear()  # a minute has passed
    assert [step.key.type for step in await cluster.changes(service())] == ["frontend", "firewall"]
    await cluster.apply(service())
    assert len(double.list("forwardingRules")) == 1 and await cluster.changes(service()) == []
    assert address


async def test_case_12_resources_of_others_with_the_same_name_are_refused(double, cluster):
    await cluster.apply(service())
    names = {kind: double.list(kind)[0]["name"] for kind in ("forwardingRules", "backendServices")}
    await cluster.delete()
    double.add("global/httpHealthChecks", name="theirs")
    pool = double.add(f"regions/{REGION}/targetPools", name="theirs")["selfLink"]
    double.add(f"regions/{REGION}/forwardingRules", name=names["forwardingRules"], target=pool, portRange="80", IPProtocol="TCP")
    with pytest.raises(StackError, match="was not created by this cluster") as raised:
        await cluster.apply(service())
    assert any(isinstance(error, ForeignResource) for error in raised.value.errors)
    await cluster.delete()
    assert left(double) == {"forwardingRules": [names["forwardingRules"]]}


async def test_case_13_two_clusters_in_one_project_do_not_see_each_other(double, cluster):
    double.add_instance("m1")
    other = Cluster(double, "uid-2")
    other.nodes = [node("m1")]
    await other.start()
    await asyncio.gather(cluster.apply(service()), other.apply(service(uid="uid-web")))
    await cluster.stacks.refresh()
    await cluster.delete()
    assert {kind: len(names) for kind, names in left(double).items()} == {
        "forwardingRules": 1, "backendServices": 1, "healthChecks": 1, "firewalls": 2, "instanceGroups": 1,
    }  # fmt: skip
    assert await other.changes(service()) == []
    other.stacks.close()


async def test_case_14_many_services_at_once_cost_four_calls_each(double, cluster):
    await cluster.apply(service())
    double.calls.clear()
    seen = await cluster.view()
    many = [service(name=f"s{number}", uid=f"u{number}") for number in range(50)]
    loads = {each["metadata"]["name"]: cluster.provider.load_balancer(each, seen) for each in many}
    await asyncio.gather(*(cluster.stacks.apply(f"default/{name}", desired) for name, desired in loads.items()))
    assert len(double.list("forwardingRules")) == 51
    assert len(double.calls) == 2 + 50 * 4, "a backend service, a forwarding rule with its address, a firewall"


async def test_case_14_a_queue_of_creations_does_not_keep_a_deletion_waiting(double, monkeypatch):
    monkeypatch.setattr("moorings_cloud.gce.api.BURST", 50)  # the usual one would let all these calls pass without a queue
    cluster = await Cluster(double, callsPerSecond=20).start()
    await cluster.apply(service())
    seen = await cluster.view()
    many = [service(name=f"s{number}", uid=f"u{number}") for number in range(60)]
    making = [
        asyncio.create_task(cluster.stacks.apply(f"default/{each['metadata']['name']}", cluster.provider.load_balancer(each, seen)))
        for each in many
    ]
    while len(double.list("backendServices")) < 20:
        await asyncio.sleep(0.01)
    await cluster.stacks.apply(STACK, [])
    assert not all(task.done() for task in making) and len(double.list("forwardingRules")) < 30
    for task in making:
        task.cancel()
    await asyncio.gather(*making, return_exceptions=True)
    cluster.stacks.close()
    await asyncio.to_thread(cluster.stacks._threads.shutdown)  # their jitter draws from `random`, which fails a later property test


async def test_case_15_five_hundred_nodes_are_one_call_for_each_zone_and_machines_that_are_gone_keep_no_other_out(double, cluster):
    await cluster.apply(service())
    for number in range(500):
        double.add_instance(f"more-{number}", external=False)
    cluster.nodes += [node(f"more-{number}") for number in range(500)]
    double.calls.clear()
    await cluster.apply(service())
    assert [call.method for call in double.writes()] == ["instanceGroups.addInstances"]
    cluster.nodes.append(node("never-was"))
    cluster.nodes.append(node("n3"))
    await cluster.apply(service())
    groups = {each["name"]: each["size"] for each in double.list("instanceGroups") if each["zone"].endswith(ZONE)}
    assert list(groups.values()) == [502]


async def test_case_17_throttling_slows_down_and_ends_by_itself(double, cluster):
    refused = []

    def throttle(call):
        if call.writes and len(refused) < 12 and call.parameters["requestId"] not in refused:
            refused.append(call.parameters["requestId"])
            raise GceError(403, "rateLimitExceeded", "Rate Limit Exceeded")

    double.on_call = throttle
    assert await cluster.apply(service())
    assert len(refused) > 5 and await cluster.changes(service()) == []


@pytest.mark.parametrize(("access", "notes"), [("EXTERNAL", {}), ("INTERNAL", INTERNAL)])
async def test_both_families_keep_their_addresses_when_ports_change(double, access, notes):
    network = {"network": "global/networks/default", "ipCidrRange": "10.9.0.0/24", "stackType": "IPV4_IPV6", "ipv6AccessType": access}
    double.add(f"regions/{REGION}/subnetworks", name="dual", **network)
    cluster = await Cluster(double, subnetwork="dual").start()
    obj, more = (service(*ports, ipFamilies=["IPv4", "IPv6"], annotations=notes) for ports in ((80,), (80, 443, port(53, "UDP"))))
    four, six = await cluster.apply(obj)
    assert ("." in four, six.startswith("2001:db8:" if access == "EXTERNAL" else "fd20:")) == (True, True)
    assert await cluster.changes(obj) == []
    assert await cluster.apply(more) == [four, six]
    assert await cluster.changes(more) == []
    await cluster.delete()
    assert left(double) == {}
    cluster.stacks.close()


async def test_an_address_that_is_reserved_is_used_and_can_be_shared_by_services(double, cluster):
    reserved = double.add(f"regions/{REGION}/addresses", name="mine")["address"]
    by_name = service(annotations={"networking.gke.io/load-balancer-ip-addresses": "mine"})
    by_address = service(port(53, "UDP"), name="dns", uid="dns", loadBalancerIP=reserved)
    assert await cluster.apply(by_name) == await cluster.apply(by_name, by_address) == [reserved]
    assert rules(double) == ["TCP 80", "UDP 53"]
    await cluster.delete()
    assert left(double) == {"addresses": ["mine"]}


async def test_a_reserved_address_stays_reserved_when_ports_change(double, cluster):
    double.add(f"regions/{REGION}/addresses", name="mine")
    notes = {"networking.gke.io/load-balancer-ip-addresses": "mine"}
    before = await cluster.apply(service(annotations=notes))
    assert await cluster.apply(service(80, 443, annotations=notes)) == before
    assert (rules(double), left(double)["addresses"]) == (["TCP 443,80"], ["mine"])
    assert "addresses.delete" not in {call.method for call in double.calls}


async def test_an_address_that_the_user_reserves_later_changes_nothing(double, cluster):
    (address,) = await cluster.apply(service())
    double.add(f"regions/{REGION}/addresses", name="mine", address=address)
    double.calls.clear()
    assert await cluster.apply(service(loadBalancerIP=address)) == [address]
    assert not double.writes()


async def test_operations_that_an_earlier_process_began_are_waited_for(double, cluster):
    double.operation_seconds = FOREVER
    making = asyncio.create_task(cluster.stacks.call(lambda: cluster.provider.types["firewall"].create(FIREWALL, TOKEN)))
    while not double.writes():
        await asyncio.sleep(0.01)
    settling = asyncio.create_task(asyncio.to_thread(Cluster(double).provider.settle, [Intent("create", *FIREWALL.key, TOKEN)]))
    while sum(call.method == "globalOperations.wait" for call in double.calls) < 2:
        await asyncio.sleep(0.01)
    assert not settling.done()
    double.finish_operations()
    await asyncio.gather(making, settling)


async def test_machines_are_known_by_name_and_zone(double, cluster):
    double.add_instance("far", "europe-west1-b")
    found = {each.provider_id: each for each in await asyncio.to_thread(cluster.provider.instances)}
    first = found[f"gce://{PROJECT}/{ZONE}/n1"]
    assert {"n1", f"n1.{ZONE}.c.{PROJECT}.internal"} <= first.names
    assert (first.zone, first.region, first.type, first.state) == (ZONE, REGION, "n2-standard-2", "running")
    assert [kind for kind, _ in first.addresses] == ["InternalIP", "ExternalIP"]
    assert found[f"gce://{PROJECT}/europe-west1-b/far"].region == "europe-west1", "its Node is not to be deleted"


async def test_routes_follow_pod_ranges(double, cluster):
    first, second = node("n1", cidr="10.4.0.0/24"), node("n2", "europe-west4-b", cidr="10.4.1.0/24")
    seen = await cluster.view()
    await cluster.stacks.apply("routes", cluster.provider.routes([first, second], seen))
    assert sorted(each["destRange"] for each in double.list("routes") if "k8s" in each["name"]) == ["10.4.0.0/24", "10.4.1.0/24"]
    await cluster.stacks.refresh("route")
    assert cluster.stacks.plan("routes", cluster.provider.routes([first, second], seen)) == []
    await cluster.stacks.apply("routes", [])
    assert not [each for each in double.list("routes") if "k8s" in each["name"]]


async def test_alias_ranges_are_taken_from_the_secondary_range(double):
    ranges = [{"rangeName": "pods", "ipCidrRange": "10.4.0.0/16"}, {"rangeName": "other", "ipCidrRange": "10.5.0.0/16"}]
    network = {"network": "global/networks/default", "ipCidrRange": "10.9.0.0/24", "secondaryIpRanges": ranges}
    link = double.add(f"regions/{REGION}/subnetworks", name="nodes", **network)["selfLink"]
    double.add_instance("alias", subnetwork=link)
    cluster = await Cluster(double, podRange="pods", subnetwork="nodes").start()
    seen, mine = await cluster.view(), node("alias", cidr="10.4.7.0/24")
    await cluster.stacks.apply("routes", cluster.provider.routes([mine], seen))
    (interface,) = double.get(f"zones/{ZONE}/instances/alias")["networkInterfaces"]
    assert [(each["subnetworkRangeName"], each["ipCidrRange"]) for each in interface["aliasIpRanges"]] == [("pods", "10.4.7.0/24")]
    await cluster.stacks.refresh("alias-range")
    assert cluster.stacks.plan("routes", cluster.provider.routes([mine], seen)) == []
    await cluster.stacks.apply("routes", [])
    assert not double.get(f"zones/{ZONE}/instances/alias")["networkInterfaces"][0].get("aliasIpRanges")
    cluster.stacks.close()


async def test_quotas_say_what_is_left(double, cluster):
    double.limits["FORWARDING_RULES"] = 7
    await cluster.apply(service())
    found = {each.name: each for each in await asyncio.to_thread(cluster.provider.quotas)}
    assert found["FORWARDING_RULES"][1:] == (7.0, 1.0, "global")
    assert found["INSTANCES"].scope == REGION


@pytest.mark.parametrize(
    ("error", "kind"),
    [
        (GceError(403, "forbidden", "Required 'compute.firewalls.create' permission"), AccessDenied),
        (GceError(400, "invalid", "Invalid value"), InvalidConfiguration),
        (GceError(500, "backendError", "<html><h1>Sorry</h1></html>"), OutcomeUnknown),
    ],
)
async def test_errors_are_told_apart(double, cluster, error, kind):
    def refuse(call):
        if call.method == "firewalls.insert":
            raise error

    double.on_call = refuse
    with pytest.raises(StackError) as raised:
        await cluster.apply(service())
    assert isinstance(raised.value.errors[0], kind)
    assert "<" not in str(raised.value)


async def test_machines_of_no_project_are_an_error_not_an_empty_list(double):
    cluster = Cluster(double, project="other-project")
    with pytest.raises(CloudError, match="other-project"):
        await asyncio.to_thread(cluster.provider.instances)


def test_services_are_not_changed_by_building(double):
    obj = service(loadBalancerSourceRanges=["192.0.2.0/24"])
    before = copy.deepcopy(obj)
    Cluster(double).provider.load_balancer(obj, view())
    assert obj == before


@pytest.mark.parametrize("deleted", [False, True])
async def test_single_members_change_without_a_read_of_the_group(double, cluster, deleted):
    await cluster.apply(service())
    (group,) = [each for each in cluster.stacks.inventory.stack("cluster") if each.name.startswith(ZONE)]
    if deleted:
        double.remove(f"zones/{ZONE}/instances/n1")
    await cluster.stacks.change_members([(group.key, "instances", MemberChange(["n3"], ["n1"]))])
    assert not count(double, "instanceGroups.listInstances")
    assert cluster.provider.types[group.type].find(group.name).spec == {"instances": ["n3"]}
    assert count(double, "instanceGroups.listInstances")


@pytest.mark.parametrize("is_listed", [True, False], ids=["list", "find"])
async def test_a_group_that_is_deleted_while_it_is_read_counts_as_absent(double, is_listed):
    cluster = await Cluster(double).start()
    await cluster.apply(service())
    groups, api = cluster.provider.types["instance-group"], cluster.provider._api
    gone, kept = sorted(groups.list(), key=lambda group: group.name)
    list_all = api.list_all

    def after_deletion(kind, method="list", **fields):
        if method == "list_instances" and fields["zone"] == ZONE:
            fields["instance_group"] = "deleted"
        return list_all(kind, method, **fields)

    api.list_all = after_deletion
    if is_listed:
        assert [group.name for group in groups.list()] == [kept.name]
    else:
        assert groups.find(gone.name) is None
    cluster.stacks.close()
