"""What load balancers of Compute Engine consist of, for what a Service asks for. Pure: no call is made."""

from __future__ import annotations

import pytest

from moorings_cloud import gce
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Reference
from moorings_cloud.gce.annotations import CLASSES, warnings_of
from moorings_cloud.gce.facts import Address, Facts, Subnetwork, read_facts
from moorings_cloud.gce.kinds import FIREWALL
from moorings_cloud.gce.load_balancer import build_load_balancer
from moorings_cloud.gce.paths import Mark
from moorings_cloud.gce.ports import allowed, forwarded, overlap, rule_fields, rule_of
from moorings_cloud.gce.routes import build_routes
from moorings_cloud.gce.settings import read_settings
from moorings_cloud.gce.shared import build_shared
from moorings_cloud.parameters import GCE
from moorings_core.ports.errors import MooringsError

from .gce_objects import CLUSTER, FACTS, INTERNAL, PROJECT, REGION, SETTINGS, SUBNETWORK, node, port, service, view

GKE = "networking.gke.io/"


def built(obj, seen=None, settings=SETTINGS):
    """Return the resources of a Service by type; several of one type as a list."""
    found = {}
    for each in build_load_balancer(settings, obj, seen or view()):
        found.setdefault(each.type, []).append(each)
    return {name: resources[0] if len(resources) == 1 else resources for name, resources in found.items()}


def test_an_external_load_balancer_has_exactly_the_ports_of_the_service():
    found = built(service(80, 443, port(53, "UDP")))
    assert set(found) == {"backend-service", "frontend", "firewall"}
    assert found["frontend"].spec == {
        "scheme": "EXTERNAL", "ipVersion": "IPV4", "rules": ["TCP:80,443", "UDP:53"], "held": "", "networkTier": "PREMIUM",
        "backendService": Reference(*found["backend-service"].key),
    }  # fmt: skip
    firewall = found["firewall"].spec
    assert (firewall["allowed"], firewall["sourceRanges"]) == (["TCP:80,443", "UDP:53"], ["0.0.0.0/0"])
    assert firewall["destinationRanges"] == [Reference(*found["frontend"].key, "range")]
    assert found["backend-service"].spec["healthCheck"].name == build_shared(SETTINGS, [service()], view().nodes, CLUSTER)[1].name


def test_an_internal_load_balancer_takes_all_ports_so_that_they_can_change_in_place():
    found = built(service(80, annotations=INTERNAL))["frontend"].spec
    assert (found["scheme"], found["rules"], found["subnetwork"]) == ("INTERNAL", ["L3_DEFAULT:all"], SUBNETWORK)
    assert "networkTier" not in found and found["allowGlobalAccess"] is False


@pytest.mark.parametrize(("name", "internal"), CLASSES.items())
def test_classes_of_upstreams_controllers_say_which_kind_it_is(name, internal):
    notes = {f"{GKE}load-balancer-type": "External" if internal else "Internal"}
    assert built(service(annotations=notes, loadBalancerClass=name))["frontend"].spec["scheme"] == ("INTERNAL" if internal else "EXTERNAL")


@pytest.mark.parametrize(
    ("notes", "spec", "field", "value"),
    [
        ({"cloud.google.com/load-balancer-type": "internal"}, {}, "loadBalancingScheme", "INTERNAL"),
        ({}, {"sessionAffinity": "ClientIP"}, "sessionAffinity", "CLIENT_IP"),
        ({f"{GKE}connection-draining-timeout": "1m30s"}, {}, "drainingSeconds", 90),
        ({f"{GKE}connection-draining-timeout": "0s"}, {}, "drainingSeconds", 0),
        ({f"{GKE}connection-draining-timeout": "soon"}, {}, "drainingSeconds", 30),
        ({f"{GKE}weighted-load-balancing": "pods-per-node"}, {"externalTrafficPolicy": "Local"}, "localityLbPolicy", "WEIGHTED_MAGLEV"),
        ({f"{GKE}weighted-load-balancing": "pods-per-node"}, {}, "localityLbPolicy", "MAGLEV"),
        (INTERNAL, {"trafficDistribution": "PreferSameZone"}, "spillover", 0.0),
        (INTERNAL | {f"{GKE}zonal-affinity-spillover-ratio": "0.5"}, {"trafficDistribution": "PreferClose"}, "spillover", 0.5),
        (
            {f"{GKE}l4-strong-session-affinity": "enabled"},
            {"sessionAffinity": "ClientIP", "sessionAffinityConfig": {"clientIP": {"timeoutSeconds": 600}}},
            "affinitySeconds",
            600,
        ),
    ],
)
def test_backend_service(notes, spec, field, value):
    assert built(service(annotations=notes, **spec))["backend-service"].spec[field] == value


@pytest.mark.parametrize(
    ("notes", "field", "value"),
    [
        ({"cloud.google.com/network-tier": "Standard"}, "networkTier", "STANDARD"),
        (INTERNAL | {f"{GKE}internal-load-balancer-allow-global-access": "true"}, "allowGlobalAccess", True),
        (INTERNAL | {f"{GKE}internal-load-balancer-subnet": "inner"}, "subnetwork", "subnetworks/inner"),
        (
            INTERNAL | {f"{GKE}load-balancer-subnet": "inner", f"{GKE}internal-load-balancer-subnet": "no"},
            "subnetwork",
            "subnetworks/inner",
        ),
        ({"cloud.google.com/load-balancer-resource-labels": "team=a, stage=b"}, "labels", {"team": "a", "stage": "b"}),
        ({"cloud.google.com/load-balancer-resource-labels": ""}, "labels", {}),
        ({f"{GKE}load-balancer-ip-addresses": "mine"}, "address", "192.0.2.7"),
        ({f"{GKE}load-balancer-ip-addresses": "mine"}, "networkTier", "STANDARD"),
        (INTERNAL | {f"{GKE}load-balancer-ip-addresses": "inner"}, "rules", ["TCP:80"]),
    ],
)
def test_frontend(notes, field, value):
    addresses = (Address("mine", "192.0.2.7", tier="STANDARD"), Address("inner", "10.0.0.9", internal=True, shared=True))
    facts = Facts(addresses, FACTS.subnetworks | {"inner": Subnetwork("subnetworks/inner")})
    settings = read_settings({"project": PROJECT, "region": REGION, "subnetwork": "default"})
    assert built(service(annotations=notes), view(facts=facts), settings)["frontend"].spec[field] == value


@pytest.mark.parametrize(
    ("obj", "text"),
    [
        (service(port(80, "SCTP")), "not SCTP"),
        (service(annotations={"cloud.google.com/network-tier": "premium"}), "can be Premium or Standard"),
        (service(annotations={f"{GKE}load-balancer-ip-addresses": "lost"}), "no reserved address lost"),
        (service(annotations=INTERNAL, loadBalancerIP="192.0.2.7"), "address mine is external, the load balancer is internal"),
        (service(loadBalancerIP="192.0.2.7", annotations={"cloud.google.com/network-tier": "Standard"}), "in the tier PREMIUM"),
        (service(annotations=INTERNAL | {f"{GKE}load-balancer-subnet": "lost"}), "no subnetwork lost in this region: it has default"),
        (service(ipFamilies=["IPv6"]), "has no external IPv6 range"),
        (service(loadBalancerIP="2001:db8::1"), "2001:db8::1 is one IPv6 address too many"),
        (service(annotations={f"{GKE}load-balancer-ip-addresses": "mine,192.0.2.8"}), "192.0.2.8 is one IPv4 address too many"),
        (service(loadBalancerSourceRanges=["10.0.0.0/33"]), "loadBalancerSourceRanges"),
        (service(annotations={f"{GKE}l4-strong-session-affinity": "enabled"}), "needs sessionAffinity: ClientIP"),
        (service(annotations={"cloud.google.com/load-balancer-resource-labels": "Team=a"}), "lower-case letters"),
        (service(annotations=INTERNAL | {f"{GKE}zonal-affinity-spillover-ratio": "2"}, trafficDistribution="PreferClose"), "from 0 to 1"),
    ],
)
def test_what_cannot_be_made_is_refused_with_what_the_user_can_do(obj, text):
    facts = Facts((Address("mine", "192.0.2.7", tier="PREMIUM"),), FACTS.subnetworks)
    with pytest.raises(InvalidConfiguration, match=text):
        built(obj, view(facts=facts))


def test_case_09_a_policy_of_local_has_a_health_check_of_its_own_and_the_same_backend_service():
    before, after = built(service()), built(service(externalTrafficPolicy="Local", healthCheckNodePort=30123))
    check = after["health-check"]
    assert (check.spec["port"], check.spec["path"]) == (30123, "/healthz")
    assert after["backend-service"].spec == before["backend-service"].spec | {"healthCheck": Reference(*check.key)}
    assert [after[kind].key for kind in before] == [each.key for each in before.values()]


def test_both_families_have_a_frontend_and_a_firewall_each():
    facts = Facts((), {"default": Subnetwork(SUBNETWORK, "EXTERNAL")})
    obj = service(ipFamilies=["IPv4", "IPv6"], loadBalancerSourceRanges=["192.0.2.0/24", "2001:db8::/32", "198.51.100.1/32"])
    found = built(obj, view(facts=facts))
    four, six = found["frontend"]
    assert ("subnetwork" in four.spec, six.spec["subnetwork"], six.spec["ipVersion"]) == (False, SUBNETWORK, "IPV6")
    assert [each.spec["sourceRanges"] for each in found["firewall"]] == [["192.0.2.0/24", "198.51.100.1"], ["2001:db8::/32"]]


def test_a_service_that_prefers_both_families_is_content_with_ipv4():
    obj = service(ipFamilies=["IPv6", "IPv4"], ipFamilyPolicy="PreferDualStack")
    assert built(obj)["frontend"].spec["ipVersion"] == "IPV4"
    facts = Facts((), {"default": Subnetwork(SUBNETWORK, "EXTERNAL")})
    assert [each.spec["ipVersion"] for each in built(obj, view(facts=facts))["frontend"]] == ["IPV6", "IPV4"]


def test_firewall_rules_can_be_left_to_others():
    settings = read_settings({"project": PROJECT, "region": REGION, "firewalls": False})
    assert set(built(service(), settings=settings)) == {"backend-service", "frontend"}
    assert [each.type for each in build_shared(settings, [service()], view().nodes, CLUSTER)] == ["instance-group", "health-check"]


def test_a_family_without_a_source_range_has_no_firewall_that_lets_anybody_in():
    facts = Facts((), {"default": Subnetwork(SUBNETWORK, "EXTERNAL")})
    found = built(service(ipFamilies=["IPv4", "IPv6"], loadBalancerSourceRanges=["192.0.2.0/24"]), view(facts=facts))
    assert found["firewall"].spec["sourceRanges"] == ["192.0.2.0/24"]


def test_one_more_service_costs_the_same_however_many_nodes_there_are():
    reads = []

    class Counted(dict):
        def __getitem__(self, name):
            reads.append(name)
            return super().__getitem__(name)

    seen = view(*(Counted(node(f"n{number}")) for number in range(50)))
    build_load_balancer(SETTINGS, service(80), seen)
    reads.clear()
    build_load_balancer(SETTINGS, service(443, name="other"), seen)
    assert reads == []


def test_a_single_address_is_written_as_a_range_and_read_as_an_address():
    """The API takes ranges in CIDR notation."""
    written = FIREWALL.write({"sourceRanges": ["192.0.2.1", "10.0.0.0/8"], "destinationRanges": ["2001:db8::1"]})
    assert written == {"sourceRanges": ["192.0.2.1/32", "10.0.0.0/8"], "destinationRanges": ["2001:db8::1/128"]}
    assert FIREWALL.read(written)["destinationRanges"] == ["2001:db8::1"]


def test_source_ranges_of_the_old_annotation():
    notes = {"service.beta.kubernetes.io/load-balancer-source-ranges": "10.1.0.0/16, 10.2.0.0/16"}
    assert built(service(annotations=notes))["firewall"].spec["sourceRanges"] == ["10.1.0.0/16", "10.2.0.0/16"]


def test_warnings_name_annotations_without_effect():
    notes = {
        "cloud.google.com/neg": "{}",
        f"{GKE}weighted-load-balancing": "pods-per-node",
        f"{GKE}internal-load-balancer-allow-global-access": "true",
        f"{GKE}connection-draining-timeout": "1.5s",
    }
    found = warnings_of(service(annotations=notes))
    assert [text.split()[1] for text in found] == [
        "cloud.google.com/neg",
        f"{GKE}internal-load-balancer-allow-global-access",
        f"{GKE}weighted-load-balancing",
        f"{GKE}connection-draining-timeout",
    ]
    assert warnings_of(service(annotations=INTERNAL | {f"{GKE}internal-load-balancer-allow-global-access": "true"})) == []


def test_names_differ_between_clusters_services_and_kinds_and_fit():
    long = service(name="w" * 63, annotations={})
    long["metadata"]["namespace"] = "n" * 63
    found = [
        each
        for obj in (service(), service(uid="other"), service(annotations=INTERNAL), long)
        for each in build_load_balancer(SETTINGS, obj, view())
    ]
    found += build_load_balancer(SETTINGS, service(), view(cluster="uid-2"))
    assert len({each.key for each in found}) == len(found)
    assert all(len(each.name) <= (55 if each.type == "frontend" else 63) for each in found)


def test_shared_resources_are_groups_by_zone_and_what_health_checks_need():
    nodes = [node("b"), node("a"), node("c", "europe-west4-b"), node("far", "us-east1-b"), {"metadata": {"name": "new"}, "spec": {}}]
    unusual = service(externalTrafficPolicy="Local", healthCheckNodePort=40000)
    first, second, check, firewall = build_shared(SETTINGS, [service(), unusual], nodes, CLUSTER)
    assert (first.name.split("/")[0], first.spec) == ("europe-west4-a", {"instances": ["a", "b"]})
    assert (second.name.split("/")[0], second.spec) == ("europe-west4-b", {"instances": ["c"]})
    assert check.spec["port"] == 10256
    assert firewall.spec["allowed"] == ["TCP:10256,30000-32767,40000"]
    assert build_shared(SETTINGS, [], nodes, CLUSTER) == ()


def test_a_group_that_is_full_keeps_its_machines_when_others_come():
    nodes = [node(f"n{number}") for number in range(1100)]
    before = build_shared(SETTINGS, [service()], nodes, CLUSTER)[0].spec["instances"]
    after = build_shared(SETTINGS, [service()], [*nodes, node("one-more")], CLUSTER)[0].spec["instances"]
    assert len(before) == len(after) == 1000
    assert len(set(before) ^ set(after)) <= 2


@pytest.mark.parametrize(
    ("numbers", "rules", "open_ports"),
    [
        ([80], ["TCP:80"], ["TCP:80"]),
        ([80, 81, 443], ["TCP:80,81,443"], ["TCP:80-81,443"]),
        ([80, *range(7000, 7010), 9000], ["TCP:7000-7009", "TCP:80,9000"], ["TCP:80,7000-7009,9000"]),
        ([1, 3, 5, 7, 9, 11], ["TCP:1,3,5,7,9", "TCP:11"], ["TCP:1,3,5,7,9,11"]),
    ],
)
def test_ports_are_forwarded_exactly(numbers, rules, open_ports):
    assert forwarded({"TCP": numbers}) == rules
    assert allowed({"TCP": numbers}) == open_ports
    assert [rule_of(rule_fields(rule)) for rule in rules] == rules


def test_rules_overlap_by_protocol_and_port():
    assert overlap("TCP:80,443", "TCP:400-500")
    assert not overlap("TCP:80", "UDP:80")
    assert not overlap("TCP:80", "L3_DEFAULT:all")
    assert overlap("L3_DEFAULT:all", "L3_DEFAULT:all")


def test_pod_ranges_get_routes_or_alias_ranges():
    nodes = [node("a", cidr="10.4.0.0/24"), {"metadata": {"name": "new"}, "spec": {"podCIDR": "10.4.1.0/24"}}]
    (route,) = build_routes(SETTINGS, nodes, CLUSTER)
    assert route.spec["destRange"] == "10.4.0.0/24"
    assert route.spec["nextHopInstance"] == f"projects/{PROJECT}/zones/europe-west4-a/instances/a"
    assert build_routes(SETTINGS, [node("b", cidr="10.4.0.0/24")], CLUSTER)[0].name == route.name, "one range has one route"
    alias = read_settings({"project": PROJECT, "region": REGION, "podRange": "pods"})
    (found,) = build_routes(alias, nodes, CLUSTER)
    assert (found.key, found.spec) == (("alias-range", "europe-west4-a/a"), {"ranges": ["10.4.0.0/24"]})


def test_routes_are_left_out_and_alias_ranges_need_a_range():
    given = {"project": PROJECT, "region": REGION}
    nodes = [node("a", cidr="10.4.0.0/24")]
    counts = [len(build_routes(read_settings(given | {"routes": value}), nodes, CLUSTER)) for value in ("none", False, "auto", True)]
    assert counts == [0, 0, 1, 1]
    with pytest.raises(InvalidConfiguration, match=r"podRange is missing"):
        read_settings(given | {"routes": "alias"})


@pytest.mark.parametrize(
    ("name", "good", "bad"),
    [
        ("project", "my-project-1", "My Project"),
        ("region", "europe-west4", "europe-west4-a"),
        ("network", "projects/host-project/global/networks/shared", "projects/host-project"),
        ("nodeTags", ["nodes"], "nodes"),
        ("routes", "alias", "aliases"),
        ("callsPerSecond", 5, 0),
        ("endpoint", "http://127.0.0.1:8080", "127.0.0.1:8080"),
    ],
)
def test_parameters_are_declared_with_checks(name, good, bad):
    (parameter,) = [each for each in GCE.parameters if each.name == name]
    assert parameter.check(good) == ""
    assert parameter.check(bad).startswith("expected")


def test_a_missing_client_is_an_error_that_says_what_to_install(monkeypatch):
    monkeypatch.setattr(gce, "find_spec", lambda name: None)
    with pytest.raises(MooringsError, match=r"pip install .*google-cloud-compute"):
        gce.create_provider({"project": PROJECT, "region": REGION}, cluster=CLUSTER)


def test_subnetworks_of_proxies_are_not_for_load_balancers():
    listed = [
        {"name": name, "selfLink": f"projects/p/{name}", "network": "n", "purpose": name} for name in ("PRIVATE", "REGIONAL_MANAGED_PROXY")
    ]
    assert read_facts([], listed, "n").subnetwork("").path == "projects/p/PRIVATE"


def test_reservations_that_clusters_hold_are_no_facts():
    mark = Mark("uid-1", "default/web", "k8s-web").description
    listed = [{"name": "mine", "address": "192.0.2.7"}, {"name": "k8s-web", "address": "192.0.2.8", "description": mark}]
    assert [each.name for each in read_facts(listed, [], "").addresses] == ["mine"]
