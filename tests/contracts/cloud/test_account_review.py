"""`cluster create` and `restore` ask the account before they spend, with the shipped examples and the documented rights."""

import asyncio
import json
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner
from tests.e2e.access.server_process import Server

from moorings_cloud.allow_from import REHEARSAL
from moorings_cloud.aws.permissions import policy
from moorings_core import cli
from moorings_core.base.terminal.plan_review import Review
from moorings_core.clusters.acceptance.trial_file import new_uid
from moorings_core.clusters.lifecycle import creation
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import StepFailed
from moorings_core.clusters.lifecycle.session import Options
from moorings_labs.bundled.cluster_files import by_name
from moorings_labs.clouds.aws import CREATOR_KEY, AwsDouble
from moorings_labs.clouds.aws.account import LIMITS, NEW_ACCOUNT
from moorings_labs.clouds.aws.policy import ADMINISTRATOR
from moorings_labs.clouds.gce import CREATOR, GceDouble

from .aws_creator import clients_of, use_clients

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def workstation(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv(REHEARSAL, "1")
    monkeypatch.setattr(creation.Growth, "run", lambda growth: pytest.fail("the command began to spend"))


@pytest.fixture(scope="module")
def running_aws():
    with AwsDouble() as double:
        more = {name: double.client(name, key=CREATOR_KEY) for name in ("s3", "freetier", "service-quotas")}
        yield double, clients_of(double, CREATOR_KEY) | more


@pytest.fixture
def aws(running_aws, monkeypatch):
    double, clients = running_aws
    double.reset()
    double.limits = dict(LIMITS)
    use_clients(monkeypatch, clients)
    return double


@pytest.fixture
def gce():
    with GceDouble("my-project", caller=CREATOR, check_answers=True) as double:
        yield double


def create(double, *, dry_run=True, output="text", machine_type="", parameters=None, uid=""):
    """Return what the command prints, having checked that it created nothing."""
    tree = yaml.safe_load(by_name()["aws" if isinstance(double, AwsDouble) else "gce"].read_text())
    tree["cloud"]["parameters"]["endpoint"] = double.url
    tree["machines"]["parameters"] = parameters or {}
    if machine_type:
        tree["machines"]["pools"][0]["type"] = machine_type
    file = ClusterFile.load(Path("cluster.yaml"), yaml.safe_dump(tree))
    before = double.state()
    lines = []
    try:
        asyncio.run(creation.create(file, Options(dry_run=dry_run), Review(dry_run, output, write=lines.append), uid=uid))
    finally:
        print(*lines, sep="\n")
        assert double.state() == before
    return "\n".join(lines)


@pytest.mark.parametrize("cloud", ["aws", "gce"])
@pytest.mark.parametrize("dry_run", [True, False])
def test_the_placeholder_of_an_example_is_refused_outside_a_lab(request, monkeypatch, cloud, dry_run):
    monkeypatch.delenv(REHEARSAL)
    with pytest.raises(StepFailed, match=r"allowFrom: 203.0.113.0/24 is a placeholder"):
        create(request.getfixturevalue(cloud), dry_run=dry_run)


def test_the_example_fits_the_free_plan_and_its_bill_is_listed(aws):
    aws.profile = NEW_ACCOUNT
    aws.users[CREATOR_KEY] = [ADMINISTRATOR]
    text = create(aws)
    for line in ("plan: ok, free", "pool spot: ok", "1 x Spot instance m7i-flex.large", "2 x root volume, 30 GiB", "2 x public IPv4"):
        assert line in text


def test_all_obstacles_on_aws_are_named_at_once(aws):
    aws.add_instances(["other"])
    aws.ec2.allocate_address("vpc")
    aws.profile = NEW_ACCOUNT
    aws.limits |= {"vcpus": 5, "vpcs": 1, "elastic-addresses": 1}
    aws.denied = {"ec2:RunInstances", "ec2:CreateInternetGateway"}
    with pytest.raises(StepFailed) as caught:
        create(aws, dry_run=False, machine_type="m5.xlarge")
    for obstacle in (
        "can't launch m5.xlarge",
        "On-Demand vCPUs: 4 more needed, 3 of 5 free",
        "VPCs: 1 more needed, 0 of 1 free",
        "addresses: 1 more needed, 0 of 1 free",
        *aws.denied,
    ):
        assert obstacle in str(caught.value)


def test_a_quota_may_be_used_up_and_other_families_do_not_count(aws):
    aws.add_instances(["on-demand"])
    aws.limits["vcpus"] = 2
    text = create(aws, machine_type="inf2.xlarge")
    assert "Spot vCPUs: ok, 2 more needed, 2 of 2 free" in text
    assert "quota of inf2.xlarge: not checked" in text


def test_the_released_policy_of_aws_passes_without_the_new_questions(aws):
    statements = [statement for statement in json.loads(policy("creator"))["Statement"] if statement["Sid"] != "ReadQuotasAndPlan"]
    aws.users[CREATOR_KEY] = [json.dumps({"Statement": statements})]
    text = create(aws)
    for line in ("plan: not checked", "VPCs: not checked", "create the vpc: ok", "pool main: not checked"):
        assert line in text


def test_a_project_that_is_ready_passes_and_its_bill_is_listed(gce):
    text = create(gce, parameters={"externalAddresses": False})
    for line in ("APIs: ok", "permissions: ok", "global quotas: ok", "1 x Spot VM e2-standard-2", "1 x Cloud NAT", "by use: the bucket"):
        assert line in text
    assert "IPv4 address" not in text
    assert json.loads(create(gce, output="json"))["steps"]


def test_the_released_role_of_gce_passes_without_the_new_questions(gce):
    gce.faults.denied = {"compute.projects.get", "compute.instances.setMachineType", "compute.instances.stop", "storage.*"}
    text = create(gce)
    assert "global quotas: not checked" in text
    assert "permissions: warning" in text


def test_a_new_project_is_asked_again_once_its_apis_are_enabled():
    with GceDouble("my-project", caller=CREATOR, fresh=True) as gce:
        gce.faults.denied = {"compute.instances.getGuestAttributes"}
        gce.limits.update(CPUS=1, CPUS_ALL_REGIONS=1, NETWORKS=1)
        assert "permissions: not checked" in create(gce)
        assert gce.writes() == []
        with pytest.raises(StepFailed) as caught:
            create(gce, dry_run=False)
    for obstacle in ("getGuestAttributes", "CPUS: 2 more", "CPUS_ALL_REGIONS: 2 more", "NETWORKS: 1 more"):
        assert obstacle in str(caught.value)


def test_only_a_trial_needs_the_right_to_delete_its_machines(gce):
    assert "permissions: ok" in create(gce, uid=new_uid())
    gce.faults.denied = ("compute.instances.delete",)
    assert "permissions: warning" in create(gce)
    with pytest.raises(StepFailed, match=r"you lack compute\.instances\.delete"):
        create(gce, uid=new_uid())


def test_a_restore_asks_before_it_changes_anything(gce, tmp_path):
    tree = yaml.safe_load(by_name()["gce"].read_text())
    tree["cloud"]["parameters"]["endpoint"] = gce.url
    (tmp_path / "gce.yaml").write_text(yaml.safe_dump(tree))
    server = Server(tmp_path, {"metadata": tree["metadata"]})
    try:
        server.start(run=["api", "controllers"])
    finally:
        server.stop()
    saved = CliRunner().invoke(cli.group, f"backup {tmp_path}/store --data {server.data} --config {tmp_path}/cluster.yaml")
    assert saved.exit_code == 0, saved.output
    gce.limits["CPUS_ALL_REGIONS"] = 1
    result = CliRunner().invoke(cli.group, f"cluster restore -f {tmp_path}/gce.yaml {tmp_path}/store")
    assert "CPUS_ALL_REGIONS: 2 more needed" in str(result.exception)
    assert gce.writes() == []
