"""Rules of security groups, and what else is pure below the builders: routes, machines, tags, errors, kept reads."""

from __future__ import annotations

import threading

import pytest
from botocore.exceptions import ClientError

from moorings_cloud.aws import client
from moorings_cloud.aws.errors import completing, translate
from moorings_cloud.aws.facts import Facts, machine_of, subnets_of
from moorings_cloud.aws.instances import instance_of
from moorings_cloud.aws.prefixes import prefixes_of
from moorings_cloud.aws.reads import Remembered, Shared
from moorings_cloud.aws.routes import node_routes
from moorings_cloud.aws.rules import client_rules, of_permissions, permissions, spans
from moorings_cloud.aws.tags import changes, managed, marks
from moorings_cloud.engine import errors
from moorings_cloud.engine.errors import InvalidConfiguration, ResourceExists, ResourceNotFound

from .aws_objects import FACTS, node


def test_rules_are_read_as_they_were_written():
    rules = ["all from pl-1", "icmp 3-4 from 0.0.0.0/0", "icmpv6 2-0 from ::/0", "tcp 80 from sg-1", "udp 53-99 from 10.0.0.0/8"]
    assert of_permissions(permissions(rules)) == rules
    assert of_permissions(permissions(rules, "ours"), "ours") == rules
    assert of_permissions(permissions(rules, "theirs"), "ours") == []


def test_16_the_61st_rule_is_avoided_by_wider_ranges_or_named():
    """A group takes 60 rules: sources are merged, then ports, and what is left is an error that says so."""
    merged = client_rules([("tcp", 80)], [f"10.0.{n}.0/24" for n in range(256)])
    assert merged == ["icmp 3-4 from 10.0.0.0/16", "tcp 80 from 10.0.0.0/16"]
    apart = [f"10.{2 * n}.0.0/16" for n in range(30)]
    assert len(client_rules([("tcp", 80), ("tcp", 443), ("tcp", 8443)], apart)) == 60
    assert "tcp 80-8443 from 10.0.0.0/16" in client_rules([("tcp", 80), ("tcp", 443), ("tcp", 8443)], apart)
    assert client_rules([("tcp", 80), ("udp", 443)], [f"10.{2 * n}.0.0/16" for n in range(60)])[0] == "all from 10.0.0.0/16"
    assert len(client_rules([("tcp", 80)], [*apart, *(f"fd00:{2 * n:x}::/32" for n in range(30))])) == 120, "IPv6 has 60 of its own"
    with pytest.raises(InvalidConfiguration, match="61 ranges that can't be merged; a security group takes 60"):
        client_rules([("tcp", 80)], [f"10.{2 * n}.0.0/16" for n in range(61)])


def test_ranges_of_ports_are_merged_by_the_smallest_gaps():
    assert spans([(80, 80), (81, 81), (443, 443), (90, 90)]) == [(80, 81), (90, 90), (443, 443)]
    assert spans([(80, 80), (90, 90), (443, 443)], 2) == [(80, 90), (443, 443)]


def test_each_node_gets_a_route_in_each_table_of_the_cluster():
    tagged = Facts(
        "vpc-1", tables={"rtb-1": {"kubernetes.io/cluster/test": "owned"}, "rtb-2": {}, "rtb-3": {"kubernetes.io/cluster/test": ""}}
    )
    found = node_routes([node(1)], tagged, "test", "auto")
    assert [(each.name, each.spec) for each in found] == [
        ("rtb-1/10.64.1.0/24", {"instance": "i-0001", "forwards": True}),
        ("rtb-3/10.64.1.0/24", {"instance": "i-0001", "forwards": True}),
    ]
    assert [each.name for each in node_routes([node(1)], FACTS, "test", "auto")] == ["rtb-1/10.64.1.0/24"], "the only table needs no tag"
    with pytest.raises(InvalidConfiguration, match="2 route tables and none has the tag"):
        node_routes([node(1)], Facts("vpc-1", tables={"rtb-1": {}, "rtb-2": {}}), "test", "auto")
    assert node_routes([node(1)], tagged, "test", "none") == []


def test_prefixes_make_up_a_nodes_range():
    (made,) = node_routes([node(1)], FACTS, "test", "prefixes")
    assert (made.type, made.name, len(made.spec["prefixes"])) == ("prefixes", "i-0001", 16)
    assert prefixes_of(["10.0.0.0/27", "fd00::/80"]) == ["10.0.0.0/28", "10.0.0.16/28", "fd00::/80"]
    for wrong in ("10.0.0.0/29", "fd00::/64"):
        with pytest.raises(InvalidConfiguration, match="pod range"):
            prefixes_of([wrong])


MACHINE = {
    "InstanceId": "i-1",
    "InstanceType": "m7g.large",
    "State": {"Name": "running"},
    "Placement": {"AvailabilityZone": "eu-west-1a"},
    "PrivateDnsName": "ip-10-0-0-5.eu-west-1.compute.internal",
    "PublicIpAddress": "54.0.0.1",
    "PublicDnsName": "ec2-54-0-0-1.compute.amazonaws.com",
    "SecurityGroups": [{"GroupId": "sg-1"}],
    "NetworkInterfaces": [
        {"NetworkInterfaceId": "eni-2", "Attachment": {"DeviceIndex": 1}, "PrivateIpAddresses": [{"PrivateIpAddress": "10.0.0.6"}]},
        {
            "NetworkInterfaceId": "eni-1",
            "Attachment": {"DeviceIndex": 0},
            "SourceDestCheck": False,
            "PrivateIpAddresses": [{"PrivateIpAddress": "10.0.0.5"}],
            "Ipv6Addresses": [{"Ipv6Address": "fd00::5"}],
            "Ipv4Prefixes": [{"Ipv4Prefix": "10.0.1.0/28"}],
        },
    ],
}


def test_machines_are_read_as_nodes_know_them():
    found = instance_of(MACHINE, {"eu-west-1a": {"RegionName": "eu-west-1", "ZoneId": "euw1-az2"}})
    assert (found.provider_id, found.type, found.zone, found.region, found.state) == (
        "aws:///eu-west-1a/i-1",
        "m7g.large",
        "eu-west-1a",
        "eu-west-1",
        "running",
    )
    assert {"ip-10-0-0-5.eu-west-1.compute.internal", "ip-10-0-0-5", "i-1"} < found.names
    assert found.addresses[:4] == (
        ("InternalIP", "10.0.0.5"),
        ("InternalIP", "10.0.0.6"),
        ("InternalIP", "fd00::5"),
        ("ExternalIP", "54.0.0.1"),
    )
    assert found.labels == {"topology.k8s.aws/zone-id": "euw1-az2"}
    machine = machine_of(MACHINE)
    assert (machine.interface, machine.forwards, machine.prefixes, machine.groups) == ("eni-1", True, ("10.0.1.0/28",), ("sg-1",))
    for name, state in (("stopping", "running"), ("shutting-down", "running"), ("stopped", "stopped")):
        assert instance_of({**MACHINE, "State": {"Name": name}}, {}).state == state


def test_subnets_are_public_by_their_route_table_or_the_main_one():
    tables = [
        {"Associations": [{"Main": True}], "Routes": [{"GatewayId": "local"}]},
        {"Associations": [{"SubnetId": "subnet-1"}], "Routes": [{"GatewayId": "igw-1"}]},
    ]
    given = [{"SubnetId": name, "AvailabilityZone": zone} for name, zone in (("subnet-2", "a"), ("subnet-1", "a-lax-1"))]
    found = subnets_of(given, tables, {"a-lax-1": {"ZoneType": "local-zone"}})
    assert [(each.id, each.public, each.regular) for each in found] == [("subnet-1", True, False), ("subnet-2", False, True)]


def test_only_tags_that_were_set_here_are_compared():
    tags = {"team": "shop", "CreatedBy": "audit", **marks({"tags": ["team"]})}
    assert managed("tags", tags, tags) == {"team": "shop"}
    gone, changed = changes({"tags": {"team": "shop"}}, {"tags": {"cost": "7"}})
    assert gone == ["team"]
    assert changed == {"cost": "7", **marks({"tags": ["cost"]})}
    assert changes({"tags": {"team": "shop"}}, {"tags": {}}) == (["moorings.dev/managed-tags", "team"], {})
    assert changes({"tags": {"team": "shop"}}, {"tags": {"team": "shop"}}) == ([], {})


@pytest.mark.parametrize(
    ("code", "status", "kind"),
    [
        ("Throttling", 400, errors.Throttled),
        ("RequestLimitExceeded", 503, errors.Throttled),
        ("DuplicateLoadBalancerName", 400, errors.ResourceExists),
        ("DuplicateTargetGroupNameException", 400, errors.ResourceExists),
        ("ResourceInUse", 400, errors.ResourceInUse),
        ("DependencyViolation", 400, errors.ResourceInUse),
        ("LoadBalancerNotFound", 400, errors.ResourceNotFound),
        ("SubnetNotFound", 400, errors.InvalidConfiguration),
        ("TooManyLoadBalancers", 400, errors.QuotaExceeded),
        ("RulesPerSecurityGroupLimitExceeded", 400, errors.QuotaExceeded),
        ("UnauthorizedOperation", 403, errors.AccessDenied),
        ("ValidationError", 400, errors.InvalidConfiguration),
        ("InternalError", 500, errors.OutcomeUnknown),
        ("502", 502, errors.OutcomeUnknown),
        ("OperationNotPermitted", 400, errors.CloudError),
        ("InvalidSecurityGroup", 400, errors.CloudError),
    ],
)
def test_error_codes_say_what_to_do(code, status, kind):
    assert type(translate(code, "text", status)) is kind


def test_a_refused_signature_does_not_tell_the_session_token():
    """Elastic Load Balancing answers with the request as it should have been signed; errors become events of Services and claims."""
    text = "The signature does not match.\n\nThe Canonical String should have been\n'POST\nx-amz-security-token:secret\n'"
    assert str(translate("SignatureDoesNotMatch", text, 403)) == "The signature does not match. (SignatureDoesNotMatch)"
    answer = {"Error": {"Code": "SignatureDoesNotMatch", "Message": text}, "ResponseMetadata": {"HTTPStatusCode": 403}}
    assert "secret" not in str(client._error("create_volume", ClientError(answer, "CreateVolume")))


def test_what_fails_after_a_resource_was_made_says_that_it_exists():
    with pytest.raises(ResourceExists, match="web was created, but not completed: 50 of 50"), completing("web"):
        raise errors.QuotaExceeded("50 of 50")
    with pytest.raises(errors.OutcomeUnknown), completing("web"):
        raise errors.OutcomeUnknown("reset")


def test_a_shared_read_is_repeated_after_a_change_even_one_during_the_read():
    reads, now = [], [0.0]

    def read():
        reads.append(1)
        if len(reads) == 2:
            found.changed()
        return len(reads)

    found = Shared(read, lambda: now[0])
    assert [found.get(), found.get()] == [1, 1]
    found.changed()
    assert [found.get(), found.get(), found.get()] == [2, 3, 3]
    now[0] += 5
    assert found.get() == 4


def test_threads_that_ask_at_the_same_time_share_one_read():
    reads, begun, go_on = [], threading.Event(), threading.Event()

    def read():
        reads.append(1)
        begun.set()
        assert go_on.wait(10)
        return "list"

    found = Shared(read)
    threads = [threading.Thread(target=found.get) for _ in range(4)]
    for each in threads:
        each.start()
    assert begun.wait(10)
    go_on.set()
    for each in threads:
        each.join(10)
    assert reads == [1]


def test_details_are_read_once_then_one_call_a_minute():
    reads, now = [], [0.0]

    def read(ids):
        reads.append(tuple(ids))
        if "gone" in ids:
            raise ResourceNotFound("gone")
        return {each: each.upper() for each in ids}

    kept = Remembered(read, 2, lambda: now[0])
    assert kept.all(["a", "b", "gone", "c"]) == {"a": "A", "b": "B", "c": "C"}
    assert reads == [("a", "b"), ("gone", "c"), ("gone",), ("c",)]
    reads.clear()
    now[0] = 59
    kept.all(["a", "b", "c"])
    assert reads == []
    now[0] = 61
    kept.all(["a", "b", "c"])
    assert len(reads) == 1, "one call a minute, for as many as it takes"
    kept.put("a", "made here")
    assert kept.some(["a"]) == {"a": "made here"}
    kept.drop("a")
    assert kept.some(["a"]) == {"a": "A"}
