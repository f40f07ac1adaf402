"""What users' projects and files have that a plain one lacks: slow IAM, policies, small quotas, other machine types, key files."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from moorings_cloud.engine.errors import CloudError, InvalidConfiguration, QuotaExceeded
from moorings_cloud.gce import provisioning
from moorings_cloud.gce.provisioning import provisioner as provisioner_module
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile, completed
from moorings_labs.clouds.gce import CREATOR, GceDouble, GceError
from moorings_labs.like import cluster_file as lab_file
from moorings_labs.like.gce import Gce

from .creator import NODE, REGION, SERVER, cluster_file, create, delete, instance, provisioner_of

pytestmark = pytest.mark.slow
MAIN = {"name": "main", "roles": ["server", "node"]}


@pytest.fixture
def project():
    with GceDouble(caller=CREATOR, check_answers=True) as double:
        yield double


def test_a_service_account_that_iam_does_not_list_yet_is_not_an_error(project):
    """The process ends right after it has created the account, and the next one starts at once."""
    project.faults.propagation_calls = 4

    def end_after_the_account(call):
        if project.cloud.iam.accounts:
            raise GceError(400, "badRequest", "killed")

    config = cluster_file(project.url)
    project.on_call = end_after_the_account
    with pytest.raises(CloudError, match="killed"):
        create(config)
    project.on_call = None
    create(config)
    (email,) = project.cloud.iam.accounts
    assert project.cloud.iam.allows(f"serviceAccount:{email}", "iam.serviceAccounts.actAs", email)


def test_a_missing_permission_on_the_service_account_is_named(project, monkeypatch):
    monkeypatch.setattr(provisioner_module, "PROPAGATION_SECONDS", 0)
    project.faults.denied.add("iam.serviceAccounts.getIamPolicy")
    with pytest.raises(CloudError, match=r"iam\.serviceAccounts\.getIamPolicy"):
        create(cluster_file(project.url))


@pytest.mark.parametrize(
    ("constraint", "parameter", "value"),
    [
        ("requireShieldedVm", "secureBoot", True),
        ("vmCanIpForward", "ipForwarding", False),
        ("vmExternalIpAccess", "externalAddresses", False),
    ],
)
def test_an_organization_policy_names_the_parameter_that_satisfies_it(project, constraint, parameter, value):
    project.faults.constraints.add(f"compute.{constraint}")
    with pytest.raises(InvalidConfiguration, match=rf"{constraint} violated.*machines\.parameters\.{parameter}"):
        create(cluster_file(project.url))
    config = cluster_file(project.url, parameters={parameter: value})
    assert len(create(config).machines()) == 2
    assert len(project.list("addresses")) == (1 if parameter == "externalAddresses" else 2), "an unused address costs money"
    assert (delete(config), project.state()) == ([], {})


def test_a_policy_that_requires_os_login_needs_an_exception(project):
    project.faults.constraints.add("compute.requireOsLogin")
    with pytest.raises(InvalidConfiguration, match=r"requireOsLogin violated.*exception"):
        create(cluster_file(project.url))


def test_routes_to_pods_are_refused_without_forwarding(project):
    network = {"backend": "underlay", "parameters": {"outside": True}}
    with pytest.raises(InvalidConfiguration, match="routes to pods need"):
        create(cluster_file(project.url, parameters={"ipForwarding": False}, network=network))
    assert project.writes() == []
    create(cluster_file(project.url, parameters={"ipForwarding": False}, network=network, cloud={"podRange": "pods"}))


def test_keys_of_the_project_do_not_open_the_machines(project):
    """Where a project uses OS Login they are dormant, and turning it off for a machine would revive them."""
    create(cluster_file(project.url))
    assert {"key": "block-project-ssh-keys", "value": "TRUE"} in instance(project, SERVER)["metadata"]["items"]


def test_the_firewall_opens_the_ssh_port_of_the_file(project):
    machines = {"pools": [MAIN], "allowFrom": ["192.0.2.7/32"], "ssh": {"port": 2222}}
    create(cluster_file(project.url, machines=machines))
    assert project.get("global/firewalls/moorings-shop-ssh")["allowed"] == [{"IPProtocol": "tcp", "ports": ["2222"]}]


@pytest.mark.parametrize(
    ("machine_type", "maintenance"),
    [
        ("g2-standard-4", "TERMINATE"),
        ("c3-standard-192-metal", "TERMINATE"),
        ("c4a-standard-2", "MIGRATE"),
        ("n2d-custom-4-8192", "MIGRATE"),
    ],
)
def test_other_machine_types(project, machine_type, maintenance):
    create(cluster_file(project.url, pools=[MAIN, {"name": "cheap", "type": machine_type}]))
    scheduling = instance(project, NODE)["scheduling"]
    assert (scheduling["onHostMaintenance"], scheduling["automaticRestart"]) == (maintenance, True)


@pytest.mark.parametrize(("quota", "needed"), [("CPUS", 10), ("IN_USE_ADDRESSES", 5), ("SSD_TOTAL_GB", 150), ("INSTANCES", 5)])
def test_a_quota_that_is_too_small_is_reported_before_anything_is_created(project, quota, needed):
    config = cluster_file(project.url, pools=[MAIN, {"name": "web", "count": 4}])
    project.limits[quota] = needed - 1
    for action in (provisioner_of(config).plan, provisioner_of(config).ensure_infrastructure):
        with pytest.raises(QuotaExceeded, match=f"{quota}: {needed} more needed, {needed - 1} of {needed - 1} free"):
            action()
    assert project.writes() == []
    project.limits[quota] = needed
    assert create(config).plan() == [], "machines that exist count once"


def test_a_file_for_another_region_does_not_find_the_cluster_to_delete_it(project):
    create(cluster_file(project.url))
    project.calls.clear()
    with pytest.raises(InvalidConfiguration, match=f"shop.*{REGION}"):
        delete(cluster_file(project.url, cloud={"region": "europe-west1"}))
    assert project.writes() == []


def test_servers_do_not_get_the_path_of_the_creators_key_file(project):
    parameters = {"project": project.project, "region": REGION, "endpoint": project.url, "credentialsFile": "/home/me/key.json"}
    document = {"metadata": {"name": "shop"}, "cloud": {"backend": "gce", "parameters": parameters}}
    file = ClusterFile.load(Path("f"), yaml.safe_dump(document | {"machines": {"pools": [MAIN], "allowFrom": ["192.0.2.7/32"]}}))
    installed = yaml.safe_load(completed(file, (), provisioner_of(file.config).settings()))
    assert "credentialsFile" not in installed["cloud"]["parameters"]
    assert installed["cloud"]["parameters"]["project"] == project.project


def test_a_rehearsal_has_the_images_of_the_file_and_the_zones_of_the_region():
    images = ("global/images/golden", "projects/acme-images/global/images/family/base")
    pools = [MAIN | {"image": images[0]}, {"name": "cheap", "type": "e2-highmem-8", "image": images[1]}]
    place = lab_file.parameters("gce", cluster_file("http://127.0.0.1:1", pools=pools), is_empty=True)
    with Gce(place, ("127.0.0.1", 0), is_empty=True).double as double:
        double.caller = CREATOR
        config = cluster_file(double.url, pools=pools)
        assert len(create(config).machines()) == 2
        assert provisioning.find_cluster(config)
    assert Gce(place | {"region": "us-east1"}, ("127.0.0.1", 0)).zones == ["us-east1-b", "us-east1-c", "us-east1-d"]
