"""The pure parts of `moorings up --like`: which lab a file gives, Google's firewall rules, and the units of bare machines."""

import dns.message
import pytest

from moorings_core.clusters.install import systemd_units
from moorings_core.config import load_text
from moorings_labs.bundled.cluster_files import by_name
from moorings_labs.lab import LabError
from moorings_labs.like import creation, resolver
from moorings_labs.like.cloud_state import Rule
from moorings_labs.like.gce import Gce
from moorings_labs.node import platform_environment
from moorings_labs.node.guest import unit_files
from moorings_labs.platform_record import Nic


@pytest.fixture(autouse=True)
def without_sshd(monkeypatch):
    monkeypatch.setattr(creation, "HOST_PROGRAMS", {})


def plan(like, text):
    return creation.plan(like, text, load_text(text), empty=False)


@pytest.mark.parametrize("like", ["gce", "aws", "metal"])
def test_a_shipped_file_gives_an_empty_platform_and_no_file_a_cluster(like):
    assert plan(like, by_name()[like].read_text()).platform.is_empty
    blueprint = plan(like, "")
    assert not blueprint.platform.is_empty
    assert load_text(blueprint.text).cloud.backend == like
    assert plan(like, blueprint.text).text == blueprint.text


def test_the_cloud_has_the_files_project_and_the_client_an_address_that_it_admits():
    text = by_name()["gce"].read_text().replace("203.0.113.0/24", "198.51.100.7/32").replace("europe-west4", "us-east1")
    platform = plan("gce", text).platform
    assert platform.parameters == {"project": "my-project", "region": "us-east1", "zones": "us-east1-a"}
    assert platform.machines["client"].nic.ip == "198.51.100.7"


def test_hosts_have_the_files_addresses_behind_a_free_one():
    hosts = "[{address: 10.1.0.1, roles: [server]}, {address: db.example.org, nodeIP: [10.1.0.2]}, {address: jump}]"
    machines = plan("metal", f"machines: {{hosts: {hosts}}}").platform.machines
    assert [machines[name].nic for name in ("host-1", "db", "jump")] == [
        Nic("10.1.0.1/24", "10.1.0.3/24"),
        Nic("10.1.0.2/24", "10.1.0.3/24"),
        None,
    ]


@pytest.mark.parametrize(
    ("like", "text", "reason"),
    [
        ("aws", by_name()["gce"].read_text(), "for the cloud gce"),
        ("gce", by_name()["metal"].read_text(), "--like metal"),
        ("metal", "lab: {egress: open}", "stays closed"),
        ("metal", "machines: {hosts: [{address: 127.0.0.1, roles: [server]}]}", "can't have the address"),
        ("gce", "lab: {racks: {count: 2}}", "leave out racks"),
        ("aws", "cloud: {backend: aws, parameters: {endpoint: 'https://example.org'}}", "has its own API"),
    ],
)
def test_a_file_that_does_not_fit_is_refused(like, text, reason):
    with pytest.raises(LabError, match=reason):
        plan(like, text)


def test_only_known_variables_are_inherited():
    given = {
        "PATH": "/bin",
        "LC_ALL": "C",
        "AWS_PROFILE": "prod",
        "CLOUDSDK_AUTH_ACCESS_TOKEN": "t",
        "https_proxy": "p",
        "SSH_AUTH_SOCK": "s",
    }
    assert platform_environment.inherited(given) == {"PATH": "/bin", "LC_ALL": "C"}


@pytest.mark.slow
def test_googles_rules_apply_by_priority_target_and_source_tag():
    from moorings_labs.clouds.gce import GceDouble
    from moorings_labs.like import gce_state

    double = GceDouble()
    web = double.add_instance("web", tags={"items": ["web"]})["networkInterfaces"][0]["networkIP"]
    double.add_instance("db", tags={"items": ["db"]})
    sql = [{"IPProtocol": "tcp", "ports": ["5432"]}]
    double.add("global/firewalls", name="a", sourceTags=["web"], targetTags=["db"], allowed=sql)
    double.add("global/firewalls", name="b", sourceRanges=["10.0.0.0/8"], denied=sql)
    double.add("global/firewalls", name="c", allowed=sql, disabled=True)
    rules = {instance.name: instance.ingress for instance in gce_state.read(double).instances}
    denial = Rule(("10.0.0.0/8",), "tcp", (5432, 5432), allows=False)
    assert rules == {"db": (denial, Rule((web,), "tcp", (5432, 5432))), "web": (denial,)}


def test_the_stand_in_for_systemd_reads_the_command_that_install_writes():
    command = ["/opt/a b/python", "--label", 'k=100% "$HOME" \\ ;', "${X}", ""]
    settings = unit_files.parse(systemd_units.unit("agent", command))
    assert unit_files.command(settings["ExecStart"][0], {"HOME": "/root"}) == command
    assert unit_files.command(settings["ExecStop"][0], {})[2].startswith('if [ -n "$MAINPID" ]')


@pytest.mark.parametrize(
    ("name", "kind", "rcode", "addresses"),
    [("WEB-1.elb.test", "A", "NOERROR", ["198.19.0.1"]), ("web-1.elb.test", "AAAA", "NOERROR", []), ("other.test", "A", "NXDOMAIN", [])],
)
def test_machines_resolve_the_names_of_load_balancers(name, kind, rcode, addresses):
    query = dns.message.make_query(name, kind)
    reply = dns.message.from_wire(resolver.answer(query.to_wire(), {"Web-1.elb.test": "198.19.0.1"}))
    assert query.is_response(reply)
    assert (reply.rcode().name, [record.address for records in reply.answer for record in records]) == (rcode, addresses)


def test_sites_reach_the_configured_tunnel_port():
    place = {"project": "lab-project", "region": "europe-west4", "network": "lab"}
    cloud = Gce(place, ("127.0.0.1", 0), sites=["198.51.100.0/24"], tunnel_port=51999)
    with cloud.double:
        cloud.set_up("10.99.0.0/24")
        cloud.add_node("cloud-1", "10.99.0.10", "europe-west4-a", is_server=True)
        (instance,) = cloud.state().instances
    assert [rule.ports for rule in instance.ingress if rule.protocol == "udp"] == [(51999, 51999)]
