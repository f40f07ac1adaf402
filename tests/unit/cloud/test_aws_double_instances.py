"""What a lab needs of the double of AWS: instances, their metadata service, word of changes, and state that outlives the process."""

from __future__ import annotations

import http.client
import json

import pytest
from botocore.exceptions import ClientError

from moorings_cloud.aws.permissions import policy
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.aws.images import DEBIAN_12

pytestmark = pytest.mark.slow
LAUNCH = {"ImageId": DEBIAN_12, "InstanceType": "t3.medium", "MinCount": 1, "MaxCount": 1}


@pytest.fixture(scope="module")
def running():
    with AwsDouble() as double:
        yield double, double.client("ec2")


@pytest.fixture
def aws(running):
    double, _ = running
    double.reset()
    double.settle = 0
    double.on_change = lambda: None
    return running


def test_states_take_their_time_and_each_change_is_told(aws):
    double, ec2 = aws
    double.settle = 100
    seen = []
    double.on_change = lambda: seen.extend(instance.state for instance in double.instances())
    ids = [ec2.run_instances(**LAUNCH)["Instances"][0]["InstanceId"]]
    for change in (ec2.stop_instances, ec2.start_instances, ec2.terminate_instances):
        double.pass_time(100)
        ec2.describe_instances()
        change(InstanceIds=ids)
    double.pass_time(100)
    assert seen == ["pending", "running", "stopping", "stopped", "pending", "running", "shutting-down", "terminated"]
    assert not double.ec2.enis
    assert not double.ec2.volumes


def test_a_token_holds_within_a_zone(aws):
    double, ec2 = aws
    first, second, _ = (subnet.id for subnet in double.ec2.get_default_subnets().values())
    ids = [ec2.run_instances(**LAUNCH, ClientToken="1", SubnetId=subnet)["Instances"][0]["InstanceId"] for subnet in (first, first, second)]
    assert ids[0] == ids[1] != ids[2]
    with pytest.raises(ClientError, match="IdempotentParameterMismatch"):
        ec2.run_instances(**LAUNCH, ClientToken="1", SubnetId=first, UserData="other")


def test_state_is_restored_with_tokens_faults_and_changes_under_way(aws):
    double, ec2 = aws
    double.settle = 100
    instance = ec2.run_instances(**LAUNCH, ClientToken="1")["Instances"][0]["InstanceId"]
    double.denied.add("ec2:CreateVpc")
    data = double.dump()
    double.reset()
    double.restore(data)
    assert ec2.run_instances(**LAUNCH, ClientToken="1")["Instances"][0]["InstanceId"] == instance
    double.pass_time(100)
    assert ([instance.state for instance in double.instances()], double.denied) == (["running"], {"ec2:CreateVpc"})
    with pytest.raises(ValueError, match="create the lab again"):
        double.restore(data.replace(b"double 1", b"double 0", 1))


def test_the_metadata_service_gives_an_instance_only_its_own_role(aws):
    double, _ = aws
    subnet = double.ec2.create_subnet(double.ec2.create_vpc("127.0.0.0/24").id, "127.0.0.0/24", "eu-central-1a").id
    server = double.add_instance("server", subnet, address="127.0.0.5", policy=policy("server"))
    double.add_instance("node", subnet, address="127.0.0.6")
    double.ec2.get_instance(server).metadata_options.http_tokens = "required"

    def ask(source, path, method="GET", **headers):
        connection = http.client.HTTPConnection(double.url.removeprefix("http://"), source_address=(source, 0))
        connection.request(method, f"/latest/{path}", headers={f"X-aws-ec2-metadata-{k.replace('_', '-')}": v for k, v in headers.items()})
        response = connection.getresponse()
        answer = response.read().decode() if response.status == 200 else response.status
        connection.close()
        return answer

    path = f"meta-data/iam/security-credentials/{server}"
    assert [ask(source, path) for source in ("127.0.0.5", "127.0.0.6", "127.0.0.7")] == [401, 404, 403]
    keys = json.loads(ask("127.0.0.5", path, token=ask("127.0.0.5", "api/token", "PUT", token_ttl_seconds="60")))
    ec2 = double.client("ec2", key=keys["AccessKeyId"])
    assert ec2.describe_subnets()["Subnets"]
    with pytest.raises(ClientError, match="UnauthorizedOperation"):
        ec2.terminate_instances(InstanceIds=[server])
