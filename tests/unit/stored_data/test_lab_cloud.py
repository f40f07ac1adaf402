"""The cloud of a lab like GCE or AWS opens, with the machines, the load balancer and the disk that the cluster had in it.

That of AWS is a pickle of moto's objects, so these tests fail for an update of moto that would strand such labs.
"""

import pytest
from tests.cloud_doubles.fixtures import nothing_refused, only_loopback  # noqa: F401
from tests.stored_data.copies import opens

from moorings_cloud.aws import tags
from moorings_cloud.aws.client import Api
from moorings_cloud.aws.disks import EbsDisks
from moorings_cloud.gce import disk_claims, paths
from moorings_core.ports.objects import uid_of
from moorings_labs.clouds.aws.account import SECRET, SERVER_KEY
from moorings_labs.like.aws import Aws
from moorings_labs.like.gce import Gce
from moorings_labs.like.instances import Instances
from moorings_labs.platform_record import DAEMON

LOOPBACK = ("127.0.0.1", 0)


def restored(cloud, lab_files):
    cloud.restore((lab_files.layout.node_root(DAEMON) / "state").read_bytes())
    return cloud


@pytest.fixture
def gce(lab_files):
    return restored(Gce(lab_files.platform.parameters, LOOPBACK), lab_files)


@pytest.fixture
def aws(lab_files, monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", SERVER_KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)
    cloud = Aws(lab_files.platform.parameters, LOOPBACK)
    cloud.serve(lambda: None)
    try:
        yield restored(cloud, lab_files)
    finally:
        cloud.double.__exit__()


def cluster_of(stored):
    return uid_of(stored.json("kube-system.json"))


def ingress_of(stored):
    [ingress] = stored.json("service.json")["status"]["loadBalancer"]["ingress"]
    return ingress


def assert_the_nodes_keep_their_instances(lab_files, cloud):
    record = lab_files.layout.node_root(DAEMON) / "machines.json"
    before = record.stat()
    Instances(lab_files.layout, cloud).adopt(lab_files)
    addresses = {instance.name: instance.nic.ip for instance in cloud.state().instances}
    assert addresses == {name: lab_files.addresses[name] for name in ("server", "node-1")}
    assert record.stat().st_ino == before.st_ino, "the lab has recorded a node as new"


@opens("lab-like-gce")
def test_the_nodes_keep_their_instances_on_gce(lab_files, gce):
    assert lab_files.platform.like == "gce"
    assert_the_nodes_keep_their_instances(lab_files, gce)


@opens("lab-like-aws")
def test_the_nodes_keep_their_instances_on_aws(lab_files, aws):
    assert lab_files.platform.like == "aws"
    assert_the_nodes_keep_their_instances(lab_files, aws)


@opens("lab-like-gce")
def test_a_service_keeps_its_load_balancer_on_gce(stored, gce):
    [rule] = gce.double.list("forwardingRules")
    mark = paths.mark_of(rule)
    assert [frontend.address for frontend in gce.state().frontends] == [ingress_of(stored)["ip"]]
    assert (mark.cluster, mark.stack) == (cluster_of(stored), "default/shop")


@opens("lab-like-aws")
def test_a_service_keeps_its_load_balancer_on_aws(stored, lab_files, aws):
    [frontend] = aws.state().frontends
    assert (frontend.hostname, frontend.ports) == (ingress_of(stored)["hostname"], (80, 80))
    assert lab_files.addresses["node-1"] in [probe.machine for probe in frontend.backends]
    client = aws.double.client("elbv2")
    [balancer] = client.describe_load_balancers()["LoadBalancers"]
    [described] = client.describe_tags(ResourceArns=[balancer["LoadBalancerArn"]])["TagDescriptions"]
    found = tags.of_pairs(described["Tags"])
    assert (found[tags.CLUSTER], found[tags.STACK]) == (cluster_of(stored), "default/shop")


@opens("lab-like-gce", since="0.4.0")
def test_a_disk_knows_its_claim_on_gce(gce):
    [disk] = (each for each in gce.double.list("disks") if each["name"].startswith("pvc-"))
    claim = disk_claims.claim_of(disk["labels"])
    assert (claim["namespace"], claim["claim"], claim["volume"]) == ("default", "orders", disk["name"])


@opens("lab-like-aws")
def test_a_disk_is_attached_and_knows_its_claim_on_aws(stored, aws):
    [scanned] = EbsDisks(Api(aws.double.region, aws.double.url), cluster_of(stored)).scan()
    assert [instance.name for instance in aws.state().instances if scanned.disk.id in instance.devices.values()] == ["node-1"]
    assert scanned.disk.size == 10 << 30
    if stored.since("0.4.0"):
        assert (scanned.claim["namespace"], scanned.claim["claim"]) == ("default", "orders")
