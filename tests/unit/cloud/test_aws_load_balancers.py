"""What is built for a Service on AWS."""

from __future__ import annotations

from dataclasses import replace

import pytest

from moorings_cloud.aws.annotations import NOT_SERVED, PREFIX, SERVED, warnings
from moorings_cloud.aws.facts import Facts, Machine, Subnet, choose_subnets
from moorings_cloud.aws.network_load_balancer import load_balancer
from moorings_cloud.aws.shared_access import Need, needs, node_groups, shared, shared_group
from moorings_cloud.aws.tags import CLUSTER
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Reference
from moorings_cloud.engine.provider import ClusterView

from .aws_objects import FACTS, MACHINES, SUBNETS, node, port, service, view

NODE_PORTS = (30000, 32767)


def built(given, seen=None, **more):
    """Return the resources of a Service by type; there may be several target groups."""
    found = {}
    for each in load_balancer(given, seen or view(), **more):
        found.setdefault(each.type, []).append(each)
    return found


def balancer(given, seen=None):
    return built(given, seen)["load-balancer"][0]


def test_a_service_gets_a_target_group_and_a_load_balancer():
    found = built(service(port(80)))
    (targets,), (made,) = found["target-group"], found["load-balancer"]
    assert {each.stack for each in (targets, made)} == {"shop/web"}
    assert (targets.spec["protocol"], targets.spec["port"], targets.spec["targets"]) == ("TCP", 30080, ["i-0000", "i-0001"])
    assert made.spec["scheme"] == "internet-facing"
    assert made.spec["subnets"] == ["subnet-a", "subnet-b"]
    assert made.spec["listeners"]["80"]["targetGroup"] == Reference("target-group", targets.name)
    assert set(made.spec["securityGroups"]) == {shared_group(view(), "clients")}
    assert all(len(each.name) <= 32 for each in (targets, made))


def test_a_service_for_some_clients_has_a_group_of_its_own():
    found = built(service(port(80), loadBalancerSourceRanges=["10.0.0.0/8"]))
    (group,), (made,) = found["security-group"], found["load-balancer"]
    assert group.spec["rules"] == ["icmp 3-4 from 10.0.0.0/8", "tcp 80 from 10.0.0.0/8"]
    assert set(made.spec["securityGroups"]) == {group.name, shared_group(view(), "nodes")}


def test_building_twice_gives_the_same():
    assert load_balancer(service(port(80), port(443)), view()) == load_balancer(service(port(443), port(80)), view())


def test_what_cannot_be_changed_in_place_has_another_name_so_that_the_new_one_serves_first():
    plain, internal = (built(service(annotations=notes)) for notes in ({}, {"aws-load-balancer-scheme": "internal"}))
    assert plain["load-balancer"][0].name != internal["load-balancer"][0].name
    assert plain["target-group"][0].name != internal["target-group"][0].name, "a target group belongs to one load balancer"
    moved = built(service(port(80, node_port=31111)))
    assert plain["load-balancer"][0].name == moved["load-balancer"][0].name
    assert plain["target-group"][0].name != moved["target-group"][0].name


def test_09_external_traffic_policy_changes_the_health_check_in_place():
    """Target groups keep their names and targets: those stay healthy until the new check says otherwise."""
    (cluster,) = built(service())["target-group"]
    (local,) = built(service(externalTrafficPolicy="Local", healthCheckNodePort=32000))["target-group"]
    assert {name for name in cluster.spec if cluster.spec[name] != local.spec[name]} == {"health"}
    assert cluster.name == local.name
    assert (cluster.spec["health"]["port"], cluster.spec["health"]["path"]) == ("10256", "/healthz")
    assert (local.spec["health"]["port"], local.spec["health"]["path"]) == ("32000", "/healthz")
    *_, access = shared([service()], view(), FACTS, NODE_PORTS)
    assert access.spec["rules"] == ["icmp 3-4", "tcp 10256", "tcp 30000-32767", "udp 30000-32767"], "both ports are open before and after"


def test_10_ports_80_become_80_and_443_for_tcp_and_udp():
    before = built(service(port(80)))
    after = built(service(port(80), port(443, node_port=30443), port(443, "UDP", node_port=30443)))
    assert before["target-group"][0] in after["target-group"], "port 80 goes on as it is"
    assert {number: each["protocol"] for number, each in after["load-balancer"][0].spec["listeners"].items()} == {
        "80": "TCP",
        "443": "TCP_UDP",
    }
    group, *_ = shared([service(port(80), port(443), port(443, "UDP"))], view(), FACTS, NODE_PORTS)
    assert group.spec["rules"] == [
        "icmp 3-4 from 0.0.0.0/0",
        "tcp 443 from 0.0.0.0/0",
        "tcp 80 from 0.0.0.0/0",
        "udp 443 from 0.0.0.0/0",
    ]


def test_a_service_with_ipv6_gets_it_where_aws_allows_it():
    both = {"ipFamilies": ["IPv4", "IPv6"]}
    assert balancer(service(**both)).spec["ipType"] == "dualstack"
    assert balancer(service(port(53, "UDP"), **both)).spec["ipType"] == "ipv4"
    assert balancer(service(annotations={"aws-load-balancer-scheme": "internal"}, **both)).spec["ipType"] == "ipv4"
    (targets,) = built(service(ipFamilies=["IPv6"]))["target-group"]
    assert targets.spec["ipType"] == "ipv6"


def test_udp_is_checked_where_something_answers():
    (targets,) = built(service(port(53, "UDP"), annotations={"aws-load-balancer-healthcheck-port": "traffic-port"}))["target-group"]
    assert (targets.spec["health"]["protocol"], targets.spec["health"]["port"]) == ("HTTP", "10256")


CERTIFICATE = "arn:aws:acm:eu-west-1:1:certificate/1"


def test_tls_ends_at_ports_that_the_annotations_name():
    notes = {"aws-load-balancer-ssl-cert": f"{CERTIFICATE}, arn:b, arn:a", "aws-load-balancer-ssl-ports": "https"}
    listeners = balancer(service(port(80), port(443, name="https"), annotations=notes)).spec["listeners"]
    assert (listeners["80"]["protocol"], listeners["80"]["certificates"]) == ("TCP", [])
    assert (listeners["443"]["protocol"], listeners["443"]["certificates"]) == ("TLS", [CERTIFICATE, "arn:a", "arn:b"])
    assert listeners["443"]["policy"].startswith("ELBSecurityPolicy-TLS13")


def test_nodes_are_chosen_by_labels_and_only_running_ones_get_traffic():
    (targets,) = built(service(annotations={"aws-load-balancer-target-node-labels": "role=r1"}))["target-group"]
    assert targets.spec["targets"] == ["i-0001"]
    stopped = Facts("vpc-1", SUBNETS, {}, {**MACHINES, "i-0000": Machine("i-0000", running=False)})
    assert built(service(), view(facts=stopped))["target-group"][0].spec["targets"] == ["i-0001"]


def test_of_many_nodes_as_many_get_traffic_as_aws_takes():
    nodes = [node(number) for number in range(1200)]
    seen = ClusterView("uid-cluster", "test", nodes, Facts("vpc-1", SUBNETS))

    def targets(given, view=seen):
        return built(given, view)["target-group"][0].spec["targets"]

    assert len(targets(service())) == 500
    assert len(targets(service(port(80), port(443)))) == 250, "each node counts once for each target group"
    fewer = ClusterView("uid-cluster", "test", nodes[:-1], seen.facts)
    assert len(set(targets(service())) ^ set(targets(service(), fewer))) <= 2
    assert len(targets(service(externalTrafficPolicy="Local", healthCheckNodePort=32000))) == 1200, "any may have the only pod"


@pytest.mark.parametrize(
    ("notes", "spec", "scheme"),
    [
        ({}, {}, "internet-facing"),
        ({"aws-load-balancer-internal": "true"}, {}, "internal"),
        ({"aws-load-balancer-internal": "0.0.0.0/0"}, {}, "internal"),
        ({"aws-load-balancer-internal": "true", "aws-load-balancer-scheme": "internet-facing"}, {}, "internet-facing"),
        ({"aws-load-balancer-type": "external"}, {}, "internal"),
        ({"aws-load-balancer-type": "nlb"}, {}, "internet-facing"),
        ({}, {"loadBalancerClass": "service.k8s.aws/nlb"}, "internal"),
        ({"aws-load-balancer-scheme": "internet-facing"}, {"loadBalancerClass": "service.k8s.aws/nlb"}, "internet-facing"),
    ],
)
def test_the_scheme_is_the_one_that_the_manifest_has_with_upstreams_controllers(notes, spec, scheme):
    assert balancer(service(annotations=notes, **spec)).spec["scheme"] == scheme


@pytest.mark.parametrize(
    ("given", "text"),
    [
        (service(port(53), port(53, "UDP", node_port=31000)), "port 53 for TCP and UDP needs the same nodePort"),
        (service(port(132, "SCTP")), "support TCP and UDP, not SCTP"),
        (service({"port": 80, "protocol": "TCP"}), "port 80 has no node port"),
        (service(port(443), port(443, "UDP"), annotations={"aws-load-balancer-ssl-cert": "arn:a"}), "both TLS and UDP"),
        (
            service(
                annotations={
                    "aws-load-balancer-ssl-cert": "arn:a",
                    "aws-load-balancer-mutual-authentication": '[{"port": 80, "mode": "verify", "trustStore": "mine"}]',
                }
            ),
            "write the ARN of the trust store 'mine'",
        ),
        (
            service(annotations={"aws-load-balancer-ssl-cert": "arn:a", "aws-load-balancer-mutual-authentication": '{"port"'}),
            "mutual-authentication: can't be read",
        ),
        (
            service(annotations={"aws-load-balancer-mutual-authentication": '[{"port": 80, "mode": "verify", "trustStore": "arn:t"}]'}),
            "need a port with TLS",
        ),
        (service(annotations={"aws-load-balancer-subnets": "subnet-z"}), "no subnet with the id or name 'subnet-z'"),
        (service(annotations={"aws-load-balancer-subnets": "subnet-a,subnet-a"}), "takes one subnet per zone"),
        (service(annotations={"aws-load-balancer-eip-allocations": "eipalloc-1"}), "1 addresses for 2 subnets"),
        (service(annotations={"aws-load-balancer-name": "x" * 33}), "expected a name of up to 32 letters"),
        (service(annotations={"aws-load-balancer-name": "internal-web"}), "got 'internal-web'"),
        (service(annotations={"aws-load-balancer-security-groups": "nobody"}), "no security group 'nobody'"),
        (service(annotations={"aws-load-balancer-healthcheck-interval": "soon"}), "expected a number from 5 to 300, got 'soon'"),
        (service(annotations={"aws-load-balancer-healthcheck-port": "web"}), "got 'web'"),
        (service(annotations={"aws-load-balancer-scheme": "public"}), "expected internal or internet-facing"),
        (service(port(53, "UDP"), annotations={"aws-load-balancer-ip-address-type": "dualstack"}), "do not support UDP"),
        (service(loadBalancerSourceRanges=["10.0.0.0/40"]), "'10.0.0.0/40' is not a CIDR range"),
    ],
)
def test_what_aws_cannot_make_is_named(given, text):
    with pytest.raises(InvalidConfiguration, match=text):
        load_balancer(given, view())


VALUES = {
    "load-balancer-source-ranges": "10.0.0.0/8",
    "aws-load-balancer-type": "external",
    "aws-load-balancer-name": "shop",
    "aws-load-balancer-scheme": "internal",
    "aws-load-balancer-internal": "true",
    "aws-load-balancer-ip-address-type": "dualstack",
    "aws-load-balancer-subnets": "public-a",
    "aws-load-balancer-eip-allocations": "eipalloc-1,eipalloc-2",
    "aws-load-balancer-private-ipv4-addresses": "10.0.0.9,10.0.1.9",
    "aws-load-balancer-ipv6-addresses": "fd00::9,fd00:1::9",
    "aws-load-balancer-security-groups": "office",
    "aws-load-balancer-extra-security-groups": "sg-other",
    "aws-load-balancer-security-group-prefix-lists": "pl-1",
    "aws-load-balancer-enable-icmp-for-path-mtu-discovery": "off",
    "aws-load-balancer-inbound-sg-rules-on-private-link-traffic": "off",
    "aws-load-balancer-ssl-cert": "arn:a",
    "aws-load-balancer-healthcheck-protocol": "tcp",
    "aws-load-balancer-healthcheck-port": "8080",
    "aws-load-balancer-healthcheck-path": "/ready",
    "aws-load-balancer-healthcheck-success-codes": "200",
    "aws-load-balancer-healthcheck-healthy-threshold": "5",
    "aws-load-balancer-healthcheck-unhealthy-threshold": "5",
    "aws-load-balancer-healthcheck-timeout": "3",
    "aws-load-balancer-healthcheck-interval": "30",
    "aws-load-balancer-proxy-protocol": "*",
    "aws-load-balancer-proxy-protocol-per-target-group": "80",
    "aws-load-balancer-target-group-attributes": "preserve_client_ip.enabled=false",
    "aws-load-balancer-attributes": "zonal_shift.config.enabled=true",
    "aws-load-balancer-listener-attributes.TCP-80": "tcp.idle_timeout.seconds=400",
    "aws-load-balancer-connection-idle-timeout": "400",
    "aws-load-balancer-connection-draining-enabled": "false",
    "aws-load-balancer-connection-draining-timeout": "60",
    "aws-load-balancer-cross-zone-load-balancing-enabled": "true",
    "aws-load-balancer-access-log-enabled": "true",
    "aws-load-balancer-additional-resource-tags": "team=shop",
    "aws-load-balancer-target-node-labels": "role=r1",
}
WITH = {
    "aws-load-balancer-mutual-authentication": (
        '[{"port": 80, "mode": "verify", "trustStore": "arn:t"}]',
        {"aws-load-balancer-ssl-cert": "arn:a"},
    ),
    "aws-load-balancer-manage-backend-security-group-rules": ("false", {"aws-load-balancer-security-groups": "office"}),
    "aws-load-balancer-ssl-ports": ("81", {"aws-load-balancer-ssl-cert": "arn:a"}),
    "aws-load-balancer-ssl-negotiation-policy": ("ELBSecurityPolicy-2016-08", {"aws-load-balancer-ssl-cert": "arn:a"}),
    "aws-load-balancer-backend-protocol": ("ssl", {"aws-load-balancer-ssl-cert": "arn:a"}),
    "aws-load-balancer-alpn-policy": (
        "HTTP2Preferred",
        {"aws-load-balancer-ssl-cert": "arn:a", "aws-load-balancer-backend-protocol": "ssl"},
    ),
    "aws-load-balancer-access-log-s3-bucket-name": ("logs", {"aws-load-balancer-access-log-enabled": "true"}),
    "aws-load-balancer-access-log-s3-bucket-prefix": ("shop", {"aws-load-balancer-access-log-enabled": "true"}),
}
"""What has an effect only together with others"""
ALWAYS = {"aws-load-balancer-enable-tcp-udp-listener": "true", "aws-load-balancer-nlb-target-type": "instance"}
"""What asks for that which happens anyway"""


def test_each_annotation_that_is_served_changes_what_is_built_and_gets_no_warning():
    named = {name if name in SERVED else name[: name.index(".") + 1] for name in (*VALUES, *WITH, *ALWAYS)}
    assert named == set(SERVED)
    for name, (value, others) in {**{name: (value, {}) for name, value in VALUES.items()}, **WITH}.items():
        plain, noted = (service(annotations=notes) for notes in (others, {**others, name: value}))
        assert load_balancer(plain, view()) != load_balancer(noted, view()), name
        assert warnings(noted) == [], name
    assert warnings(service(annotations=ALWAYS)) == []


def test_annotations_without_effect_are_named():
    for name in (*NOT_SERVED, "aws-load-balancer-colour"):
        whole = f"{name}TCP-80" if name.endswith(".") else name
        (text,) = warnings(service(annotations={whole: "x"}))
        assert text.startswith(f"{PREFIX}{whole} has no effect: ")
    assert "node ports" in warnings(service(annotations={"aws-load-balancer-nlb-target-type": "ip"}))[0]
    assert "eip-allocations" in warnings(service(loadBalancerIP="1.2.3.4"))[0]


def test_subnets_are_one_a_zone_and_the_choice_stays_the_same():
    role, mine, other = {"kubernetes.io/role/elb": "1"}, {"kubernetes.io/cluster/test": "shared"}, {"kubernetes.io/cluster/blue": "owned"}

    def chosen(*subnets, internal=False):
        return [each.id for each in choose_subnets(Facts("vpc-1", subnets), "test", internal=internal)]

    private = Subnet("subnet-0", "a", public=False)
    assert chosen(Subnet("subnet-2", "a"), Subnet("subnet-1", "a"), private, Subnet("subnet-3", "b")) == ["subnet-1", "subnet-3"]
    assert chosen(private, Subnet("subnet-1", "a"), internal=True) == ["subnet-0"]
    assert chosen(Subnet("subnet-1", "a"), Subnet("subnet-2", "a", role), Subnet("subnet-3", "b")) == ["subnet-2"]
    assert chosen(Subnet("subnet-1", "a"), Subnet("subnet-2", "a", mine)) == ["subnet-2"]
    assert chosen(Subnet("subnet-1", "a", other), Subnet("subnet-2", "a"), Subnet("subnet-3", "a-lax-1", regular=False)) == ["subnet-2"]
    with pytest.raises(InvalidConfiguration, match="role/elb=1"):
        chosen(private)


def test_load_balancers_share_two_groups_and_a_few_rules_in_those_of_the_nodes():
    assert shared([], view(), FACTS, NODE_PORTS) == []
    private = service(name="db", loadBalancerSourceRanges=["10.0.0.0/8"])
    clients, nodes, access = shared([service(port(443), name="api"), private], view(), FACTS, NODE_PORTS)
    assert shared([service(port(443), name="api"), service(name="db")], view(), FACTS, NODE_PORTS) == [clients, nodes, access]
    assert [each.name for each in (clients, nodes)] == [shared_group(view(), "clients"), shared_group(view(), "nodes")]
    assert clients.spec["rules"] == ["icmp 3-4 from 0.0.0.0/0", "tcp 443 from 0.0.0.0/0", "tcp 80 from 0.0.0.0/0"]
    assert nodes.spec["rules"] == [], "else everyone were a client of those that are for some"
    assert (access.name, access.stack, set(access.spec["sources"])) == ("sg-nodes", "cluster", {clients.name, nodes.name})
    odd = service(port(80, node_port=9080), annotations={"aws-load-balancer-healthcheck-port": "8080"})
    assert needs(odd, NODE_PORTS) - needs(service(), NODE_PORTS) == {Need("nodes", "tcp", 9080), Need("nodes", "tcp", 8080)}
    *_, access = shared([odd], view(), FACTS, NODE_PORTS)
    assert {"tcp 8080", "tcp 9080"} < set(access.spec["rules"])


def test_the_fewest_groups_are_opened_that_all_nodes_have():
    machines = {f"i-{n:04}": Machine(f"i-{n:04}", groups) for n, groups in enumerate([("sg-a", "sg-b"), ("sg-b", "sg-c"), ("sg-d",)])}
    assert node_groups(view(nodes=3), Facts("vpc-1", machines=machines)) == ["sg-b", "sg-d"]


def test_nodes_of_other_clouds_are_left_out():
    foreign = {"metadata": {"name": "x"}, "spec": {"providerID": "gce://p/z/n"}}
    seen = view()
    seen.nodes.extend([foreign, {"metadata": {"name": "y"}, "spec": {}}, node(2)])
    assert built(service(), seen)["target-group"][0].spec["targets"] == ["i-0000", "i-0001", "i-0002"]


def test_a_service_cannot_name_a_security_group_that_moorings_manages():
    seen = replace(view(), facts=replace(FACTS, groups={"sg-managed": {CLUSTER: "any"}, "sg-own": {}}))
    assert "sg-own" in balancer(service(annotations={"aws-load-balancer-security-groups": "sg-own"}), seen).spec["securityGroups"]
    with pytest.raises(InvalidConfiguration, match="managed for other load balancers"):
        built(service(annotations={"aws-load-balancer-security-groups": "sg-own,sg-managed"}), seen)


def test_restrictions_that_the_users_own_security_groups_would_ignore_are_refused():
    groups = {"aws-load-balancer-security-groups": "office"}
    assert built(service(annotations=groups, loadBalancerSourceRanges=["0.0.0.0/0"])) == built(service(annotations=groups))
    for restricted in (
        service(annotations=groups, loadBalancerSourceRanges=["192.0.2.0/24"]),
        service(annotations=groups | {"aws-load-balancer-security-group-prefix-lists": "pl-1"}),
    ):
        with pytest.raises(InvalidConfiguration, match="remove one or the other"):
            built(restricted)
