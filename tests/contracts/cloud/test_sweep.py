"""`moorings cloud sweep --cluster` on the doubles: it finds disks, and deletes only what is certainly that cluster's."""

import json

import pytest
from click.testing import CliRunner

from moorings_cloud.cli import cloud
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.gce import GceDouble

from .aws_account import Account, clients_for


@pytest.fixture
def sweep(tmp_path):
    def run(config, *words, code=0):
        (tmp_path / "cluster.yaml").write_text(json.dumps(config))
        (tmp_path / "kubeconfig").touch()
        command = ["sweep", "--cluster", "gone", "--config", str(tmp_path / "cluster.yaml"), *words]
        result = CliRunner().invoke(cloud, command, env={"KUBECONFIG": str(tmp_path / "kubeconfig")}, catch_exceptions=False)
        assert result.exit_code == code, result.output
        return result.stdout

    return run


def test_disks_are_listed_and_deleted_only_on_request(sweep):
    with GceDouble() as double:
        for name, labels in (("own", {"moorings_cluster": "gone"}), ("foreign", {"moorings_cluster": "other"}), ("plain", {})):
            disk = double.add_disk(name, labels=labels)
            double.add("global/snapshots", name=name, sourceDisk=disk["selfLink"], labels=labels)
        parameters = {"project": double.project, "region": "europe-west4", "endpoint": double.url}
        config = {"cloud": {"backend": "gce", "parameters": parameters}, "storage": [{"name": "disks", "backend": "gce"}]}
        assert sweep(config, "--delete", "--delete-disks", "--dry-run").count("/own  delete\n    you lose") == 2
        assert sweep(config, "--delete", "--dry-run").count("/own  keep") == 2
        assert sweep(config, "--delete").count("kept: --delete-disks") == 2
        assert double.writes() == []
        assert sweep(config, "--delete", "--delete-disks").count("deleted") == 2
        assert [item["name"] for kind in ("disks", "snapshots") for item in double.list(kind)] == ["foreign", "plain"] * 2


def test_routes_without_an_owner_tag_stay_while_their_machine_exists(sweep):
    with AwsDouble() as double:
        account = Account(double, clients_for(double))
        table = account.ec2.describe_route_tables()["RouteTables"][0]["RouteTableId"]
        account.ec2.create_route(RouteTableId=table, DestinationCidrBlock="10.64.0.0/24", InstanceId=account.machines[0])
        parameters = {name: account.parameters[name] for name in ("region", "endpoint", "vpc")} | {"routes": True}
        config = {"cloud": {"backend": "aws", "parameters": parameters}, "network": {"podCIDRs": ["10.64.0.0/16"]}}
        assert "no owner tag" in sweep(config, "--delete", code=1)
        assert account.left() == ["route 10.64.0.0/24"]
        account.ec2.terminate_instances(InstanceIds=account.machines[:1])
        assert "deleted" in sweep(config, "--delete")
