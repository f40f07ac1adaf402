"""A cloud that routes the pods follows a replaced range."""

import json
import sys

import pytest
import yaml

from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.swaps.ranges_lab import NEW, SHOP, RangesLab, deployment

from .platforms import TWO_NODES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(340)]
ADMIT = """
import boto3, sys
ec2 = boto3.client("ec2", region_name="eu-central-1")
for group in ec2.describe_security_groups(Filters=[{"Name": "group-name", "Values": ["default"]}])["SecurityGroups"]:
    rule = {"IpProtocol": "-1", "IpRanges": [{"CidrIp": sys.argv[1]}]}
    ec2.authorize_security_group_ingress(GroupId=group["GroupId"], IpPermissions=[rule])
"""


@pytest.mark.parametrize("cloud", ["gce", "aws"])
def test_the_clouds_routes_follow_a_replaced_range(request, tmp_path, cloud):
    config = {"network": {"backend": "underlay", "parameters": {"outside": True}}, "storage": [], "lab": TWO_NODES}
    with temporary_lab(config, request, like=cloud) as lab:
        stored = yaml.safe_load(lab.get("configmap", "moorings", "-n", "kube-system")["data"]["cluster.yaml"])
        net = RangesLab(lab, stored, tmp_path)
        net.deploy(SHOP, deployment("client", node="node-1"), deployment("other", node="node-2"))
        with net.lossless():
            if cloud == "aws":  # in a network of the user's, the security group is the user's too
                assert f"pod traffic does not pass over {NEW}" in net.apply([NEW], check=False)
                lab.client(sys.executable, "-c", ADMIT, NEW)
            assert "passed on 2 paths" in net.apply([NEW])
        net.uses_only(NEW)
        assert [net.source_seen_by("client", *net.addresses("other"))] == net.addresses("client")
        routes = json.dumps(lab.cloud()["routes"])
        assert routes.count("10.70.") >= 2 and "10.64." not in routes
